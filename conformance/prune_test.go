package conformance

import (
	"context"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// A lease backend conforms without Prune, and with Prune but without control records.
func TestPruneIsOptional(t *testing.T) {
	kitTest(t)
	withoutPrune := func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		if _, ok := request.(store.PruneRequest); ok {
			return nil, store.ErrUnsupported
		}
		return do(ctx)
	}
	type onlyPrune struct {
		store.Store
		store.Pruner
	}

	for _, tc := range []struct {
		name    string
		front   func(store.Store) store.Store
		skipped func(kit.Check) bool
	}{
		{
			"no optional verb",
			func(s store.Store) store.Store { return struct{ store.Store }{s} }, // hides all optional methods
			func(c kit.Check) bool { return c.ID != "prune/unsupported" },
		}, {
			"every optional verb but Prune",
			func(s store.Store) store.Store { return &wrap.Store{To: s, By: withoutPrune} },
			func(c kit.Check) bool { return c.ID != "prune/unsupported" },
		}, {
			"only Prune",
			func(s store.Store) store.Store { return onlyPrune{s, s.(store.Pruner)} },
			func(c kit.Check) bool { return c.Needs != 0 || c.ID == "prune/record" || c.ID == "prune/race-record" },
		},
	} {
		for _, c := range checks.For(store.KindLease) {
			if c.Family() != "prune" {
				continue
			}

			res := runCheck(t, 1, c, func() kit.Subject {
				s := mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
				s.Front = tc.front
				return s
			})

			v := verdict.Judge([]verdict.Expected{{ID: c.ID, Needs: c.Needs}}, []kit.Result{res})
			if !v.OK || (res.Outcome == kit.Skip) != tc.skipped(c) {
				t.Errorf("%s: want skipped=%v and no problem, got %v\n%s", tc.name, tc.skipped(c), v, res.Text())
			}
		}
	}
}
