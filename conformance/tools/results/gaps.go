package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
)

// notCovered starts the reason of a check that applies to the backend, but could not run.
const notCovered = "not covered: "

// gapTable returns the Markdown table of the checks that were not covered. Runs that have the same gap
// share a row.
func gapTable(runs []run) string {
	var rows []string // without the first cell
	names := map[string][]string{}
	for _, r := range runs {
		for _, g := range findGaps(r.certificate, r.variants) {
			row := fmt.Sprintf("`%s` | %s", strings.Join(g.checks, "`, `"), g.explanation)
			if names[row] == nil {
				rows = append(rows, row)
			}
			names[row] = append(names[row], r.name())
		}
	}
	if len(rows) == 0 {
		return "Every applicable check ran.\n"
	}

	var b strings.Builder
	b.WriteString("| backend/variant | checks | reason, or the variant that covers them |\n|---|---|---|\n")
	for _, row := range rows {
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(names[row], ", "), row)
	}
	return b.String()
}

// gap is a group of checks that were not covered, and that have the same explanation.
type gap struct {
	checks      []string
	explanation string // in Markdown
}

func findGaps(c report.Certificate, variants []variant) []gap {
	var gaps []gap
	for _, check := range c.Checks {
		isMissing := strings.HasPrefix(check.Reason, notCovered) || strings.HasPrefix(check.Reason, kit.DeclaredInapplicable)
		if check.Outcome != kit.Skip.String() || !isMissing {
			continue
		}

		explanation := escape(shortReason(check.Reason))
		if name, image := coveringVariant(variants, c.Subject.Variant, check.ID); name != "" {
			explanation = fmt.Sprintf("variant `%s`, image `%s`", name, image)
		}

		i := slices.IndexFunc(gaps, func(g gap) bool { return g.explanation == explanation })
		if i < 0 {
			i = len(gaps)
			gaps = append(gaps, gap{explanation: explanation})
		}
		gaps[i].checks = append(gaps[i].checks, check.ID)
	}
	return gaps
}

// shortReason removes the prefix of a reason, and the remedy that the suite adds for a plugin's author.
func shortReason(reason string) string {
	reason = strings.TrimPrefix(reason, notCovered)
	if strings.HasPrefix(reason, "the plugin's settings ") {
		reason, _, _ = strings.Cut(reason, "; ")
	}
	return reason
}

// escape makes s safe for a table cell of Markdown.
var escape = strings.NewReplacer("|", `\|`, "*", `\*`, "<", "&lt;", "\n", " ").Replace
