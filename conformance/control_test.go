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

// A lease backend conforms without control records, and without their listing.
func TestControlRecordsAreOptional(t *testing.T) {
	kitTest(t)
	rejectListing := func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		if q, ok := request.(store.GetControlRequest); ok && len(q.Keys) == 0 {
			return nil, store.ErrUnsupported
		}
		return do(ctx)
	}

	for _, tc := range []struct {
		name    string
		front   func(store.Store) store.Store
		skipped func(kit.Check) bool
	}{
		{
			"no control records",
			func(s store.Store) store.Store { return struct{ store.Store }{s} }, // hides all optional methods
			func(c kit.Check) bool { return c.Family() == "control" && c.ID != "control/unsupported" },
		}, {
			"no listing",
			func(s store.Store) store.Store { return &wrap.Store{To: s, By: rejectListing} },
			func(c kit.Check) bool { return c.ID == "control/list" },
		},
	} {
		for _, c := range checks.For(store.KindLease) {
			if c.Family() != "control" && c.ID != "link/closed" && c.ID != "remove/namespace" {
				continue
			}

			res := runCheck(t, 1, c, func() kit.Subject {
				s := mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}).(*inprocess.Memory)
				s.Front = tc.front
				return s
			})

			v := verdict.Judge([]verdict.Expected{{ID: c.ID, Needs: c.Needs}}, []kit.Result{res})
			if !v.OK || len(v.NotCovered) > 0 {
				t.Errorf("%s: verdict = %v, want a pass with full coverage\n%s", tc.name, v, res.Text())
			}
			if skipped := res.Outcome == kit.Skip; skipped != tc.skipped(c) {
				t.Errorf("%s: skipped = %t, want %t\n%s", tc.name, skipped, tc.skipped(c), res.Text())
			}
		}
	}
}
