package conformance

import (
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
)

// A lease store refuses the takeover of a run that it has lost, so only a claim of the first attempt
// shows the loss. Later steps of these checks fail too, but with a misleading reason.
func TestLostGrantIsNamed(t *testing.T) {
	kitTest(t)
	all := mutants.List()
	for name, want := range map[string]string{
		"grant-dies-with-plugin": "a grant must survive",
		"remove-all":             "was granted again",
	} {
		m := all[slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == name && m.Kind == store.KindLease })]
		check, _ := checks.Get(m.Check)
		res := runCheck(t, 1, check, func() kit.Subject { return m.Open(mutants.Setting{}) })
		if !strings.Contains(res.Reason, want) {
			t.Errorf("%s: want the reason %q, got\n%s", name, want, res.Text())
		}
	}
}
