package kit_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// A result is inconclusive if the check did not pass, but a slow machine could be the cause. That holds
// for a disturbed check, which could not create the situation that it tests, and for an overdue one,
// whose subject missed a deadline.

// TestMostSevereFindingIsTheResult reports two findings in one check, a second apart. A violation
// outranks a crash, which outranks the two inconclusive findings. Among equals, the first counts.
func TestMostSevereFindingIsTheResult(t *testing.T) {
	type finding func(*kit.Run)
	var (
		violation finding = func(r *kit.Run) { r.Fatalf("two winners") }
		disturbed finding = func(r *kit.Run) { r.Inconclusive("no process") }
		overdue   finding = func(r *kit.Run) { r.Overdue("too late") }
		crash     finding = func(*kit.Run) { panic("bug") }
	)
	for _, tc := range []struct {
		name          string
		first, second finding
		outcome       kit.Outcome
		reason        string
		inconclusive  bool
	}{
		{"violation, then disturbed", violation, disturbed, kit.Fail, "two winners", false},
		{"disturbed, then violation", disturbed, violation, kit.Fail, "two winners", false},
		{"overdue, then violation", overdue, violation, kit.Fail, "two winners", false},
		{"crash, then violation", crash, violation, kit.Fail, "two winners", false},
		{"disturbed, then crash", disturbed, crash, kit.Error, "bug", false},
		{"disturbed, then overdue", disturbed, overdue, kit.Error, "no process", true},
		{"overdue, then disturbed", overdue, disturbed, kit.Fail, "too late", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				findings := []finding{tc.first, tc.second}
				c := winOnce
				c.Do = func(r *kit.Run) {
					r.Parallel(2, func(i int) {
						r.Sleep(time.Duration(i) * time.Second)
						findings[i](r)
					})
				}

				res := runCheck(t, &fake{}, c)
				want(t, res, tc.outcome, tc.reason)

				// Only an inconclusive result may be marked as disturbed.
				if res.Inconclusive != tc.inconclusive || (res.Disturbed && !res.Inconclusive) {
					t.Errorf("inconclusive %v, disturbed %v; want inconclusive %v", res.Inconclusive, res.Disturbed, tc.inconclusive)
				}
			})
		})
	}
}

// TestOnlyTransientErrorsAreInconclusive fails a claim with each error. The check never passes, but is
// inconclusive only if the error is transient. For ErrUnknown, the text of the error decides.
func TestOnlyTransientErrorsAreInconclusive(t *testing.T) {
	for err, inconclusive := range map[error]bool{
		store.ErrUnavailable: true, context.DeadlineExceeded: true,
		store.ErrInvalid: false, store.ErrUnknown: false, nil: false, // nil stands for a panic
		fmt.Errorf("%w: the cluster has no leader", store.ErrUnknown): true,
		fmt.Errorf("%w: stream is offline", store.ErrUnknown):         true,
		fmt.Errorf("%w: no such column", store.ErrUnknown):            false,
	} {
		synctest.Test(t, func(t *testing.T) {
			res := runCheck(t, &fake{claim: func(context.Context, store.Store, store.ClaimRequest) (store.ClaimAnswer, error) {
				if err == nil {
					panic("bug")
				}
				return store.ClaimAnswer{}, err
			}}, winOnce)
			if !res.Outcome.Bad() || res.Inconclusive != inconclusive {
				t.Errorf("error %v: outcome %v, inconclusive %v; want inconclusive %v", err, res.Outcome, res.Inconclusive, inconclusive)
			}
		})
	}
}
