package conformance

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

func TestRegrantAfterFinishIsNotBlamedOnTheClock(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("describe/now")
	hasFinished := false
	regrant := func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
		response, err := do(ctx)
		if _, ok := response.(store.FinishAnswer); ok {
			hasFinished = true
		}
		if a, ok := response.(store.ClaimAnswer); ok && hasFinished && a.Verdict == store.VerdictFinished {
			return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Now: a.Now}, err
		}
		return response, err
	}

	res := runCheck(t, 1, c, func() kit.Subject { return claimOnlyBehind(regrant) })
	wantOutput(t, res.Text(), "rule:   R-CLAIM-4", "Finish deletes the grant")
}

// claimOnlyBehind returns a correct claim-only store whose calls pass through by.
func claimOnlyBehind(by func(context.Context, any, func(context.Context) (any, error)) (any, error)) kit.Subject {
	s := mutants.Model(store.KindClaimOnly, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
	s.Front = func(behind store.Store) store.Store { return &wrap.Store{To: behind, By: by} }
	return s
}

func TestIncidentalCallCitesItsOwnRule(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("describe/verbs")
	for _, test := range []struct {
		claim       store.Verdict // replaces the verdict of every claim, unless it is 0
		rule, cause string
	}{
		{0, "R-FINISH-1", "Finish does not recognize"},
		{store.VerdictWon, "R-MEMORY-1", "counts its expiry from the slot"},
		{store.VerdictFinished, "R-CLAIM-1", "Claim does not grant a free slot"},
	} {
		var first *store.ClaimAnswer
		loseFinishes := func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
			response, err := do(ctx)
			switch a := response.(type) {
			case store.FinishAnswer:
				a.Recorded = false
				return a, err
			case store.ClaimAnswer:
				if first == nil {
					first = &a
				}
				switch test.claim {
				case store.VerdictWon:
					return *first, err
				case store.VerdictFinished:
					return store.ClaimAnswer{Verdict: test.claim, Now: a.Now}, err
				}
			}
			return response, err
		}

		res := runCheck(t, 1, c, func() kit.Subject { return claimOnlyBehind(loseFinishes) })
		terminal, _ := render(t, res)
		if !slices.Equal(citedRule.FindAllString(terminal, -1), []string{test.rule}) {
			t.Errorf("want only the rule %s, got\n%s", test.rule, terminal)
		}
		if !strings.Contains(terminal, test.cause) {
			t.Errorf("want the cause %q, got\n%s", test.cause, terminal)
		}
	}
}
