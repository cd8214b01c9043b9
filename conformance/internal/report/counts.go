package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// Tally counts the checks by result, as in "105 passed, 0 failed, 17 not applicable". It mentions
// errors and checks that were not covered, not selected or not run only if there are any.
func (c Certificate) Tally() string {
	byOutcome := map[string]int{}
	notCovered := 0
	notRun := 0
	for _, check := range c.Checks {
		if check.isNotCovered() {
			notCovered++
		} else if check.notRun() {
			notRun++
		} else {
			byOutcome[check.Outcome]++
		}
	}

	optional := func(count int, label string) string {
		if count == 0 {
			return ""
		}
		return fmt.Sprintf(", %d %s", count, label)
	}
	return fmt.Sprintf("%d passed, %d failed%s, %d not applicable%s%s%s",
		byOutcome[kit.Pass.String()],
		byOutcome[kit.Fail.String()],
		optional(byOutcome[kit.Error.String()], "with an error"),
		byOutcome[kit.Skip.String()],
		optional(notCovered, "not covered"),
		optional(byOutcome[kit.Disabled.String()], "not selected"),
		optional(notRun, "not run"))
}

// notRun reports whether the run was stopped before the check had a result.
func (c Checked) notRun() bool {
	return c.Outcome == kit.Disabled.String() && strings.HasPrefix(c.Reason, "not run")
}

// Headline returns the verdict in one line, with the plugin, the store and the seed. Unlike the
// stored Line, it has the current wording even if an earlier version wrote the certificate.
func (c Certificate) Headline() string {
	took := time.Duration(c.Seconds * float64(time.Second)).Round(100 * time.Millisecond)
	line := fmt.Sprintf("%s: plugin %s %s on %s, %s, variant %s, seed %d: %s in %v",
		c.Verdict.Word(), c.Subject.Plugin, c.Subject.Version, cmp.Or(c.Description.Product, "an unnamed store"),
		c.Description.Kind, c.Subject.Variant, c.Seed, c.Tally(), store.FormatDuration(took))

	if len(c.Verdict.NotCovered) > 0 {
		line += "; NOT COVERED: " + strings.Join(c.Verdict.NotCovered, ", ")
	}
	for _, d := range c.Verdict.Inapplicable {
		line += "; DECLARED NOT APPLICABLE: " + d.String()
	}
	if short := c.Verdict.ShortExploration; short != "" {
		line += "; SHORT EXPLORATION: " + short
	}
	if slices.ContainsFunc(c.Checks, Checked.notRun) {
		line += "; the run was stopped early"
	} else if !c.Verdict.Complete {
		line += "; not all checks were selected, so this is no verdict on the backend"
	}
	return line
}
