package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// The memory checks test a finite number of runs, and report that number.
func TestMemoryChecksReportTheirExtent(t *testing.T) {
	kitTest(t)
	t.Parallel()
	for id, want := range map[string]kit.Figure{
		"memory/granted-slots": {Name: "slots of one job that are remembered", Value: "30; more were not tested"},
		"memory/other-job":     {Name: "other jobs' runs", Value: "1200; more were not tested"},
	} {
		all := checks.For(store.KindLease)
		c := all[slices.IndexFunc(all, func(c kit.Check) bool { return c.ID == id })]
		res := runCheck(t, 1, c, func() kit.Subject {
			return mutants.Model(store.KindLease, model.NoFault, mutants.Setting{})
		})
		if res.Outcome != kit.Pass || !slices.Contains(res.Figures, want) {
			t.Errorf("%s: %v %s, figures %v; want %v", id, res.Outcome, strings.TrimSpace(res.Reason), res.Figures, want)
		}
	}
}
