package report

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
)

// gap is a group of checks that were skipped for the same reason.
type gap struct {
	Checks []string
	Reason string
}

// gaps groups the selected checks by the first line of their reason, in order of first appearance.
func (c Certificate) gaps(selects func(Checked) bool) []gap {
	var gaps []gap
	for _, check := range c.Checks {
		if !selects(check) {
			continue
		}

		reason := firstLine(strings.TrimPrefix(check.Reason, skip.NotCovered))
		i := slices.IndexFunc(gaps, func(g gap) bool { return g.Reason == reason })
		if i < 0 {
			i = len(gaps)
			gaps = append(gaps, gap{Reason: reason})
		}
		gaps[i].Checks = append(gaps[i].Checks, check.ID)
	}
	return gaps
}

// untested returns the entries of NotCovered that belong to no check, such as a failover.
func (c Certificate) untested() []string {
	return slices.DeleteFunc(slices.Clone(c.NotCovered), func(entry string) bool {
		id, _, _ := strings.Cut(entry, ": ")
		return c.check(id).ID != ""
	})
}

// check returns the check with the given id, or the zero value if the certificate lacks it.
func (c Certificate) check(id string) Checked {
	for _, check := range c.Checks {
		if check.ID == id {
			return check
		}
	}
	return Checked{}
}

func (c Checked) family() string { return kit.Check{ID: c.ID}.Family() }

func (c Checked) passed() bool { return c.Outcome == kit.Pass.String() }

func (c Checked) skipped() bool { return c.Outcome == kit.Skip.String() }

// isNotCovered reports whether the check applies to the backend, but could not run.
func (c Checked) isNotCovered() bool { return c.skipped() && skip.IsNotCovered(c.Reason) }

// isMissing reports whether the check was not covered, or was skipped only because the backend's
// author declares that it does not apply.
func (c Checked) isMissing() bool {
	isDeclared := c.skipped() && strings.HasPrefix(c.Reason, kit.DeclaredInapplicable)
	return c.isNotCovered() || isDeclared
}

// isInapplicable reports whether the check needs something that the backend does not have.
func (c Checked) isInapplicable() bool { return c.skipped() && !c.isMissing() }
