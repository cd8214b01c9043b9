package conformance

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// observingChecks returns the checks that observe the memory window of a claim-only store.
func observingChecks() []kit.Check {
	return slices.DeleteFunc(checks.For(store.KindClaimOnly), func(c kit.Check) bool { return !c.Observes })
}

// storeWithWindow returns a correct claim-only store that forgets exactly when its window ends.
func storeWithWindow(window time.Duration, lag func() time.Duration) *inprocess.Memory {
	setting := mutants.Setting{Lag: lag, ClaimOnly: model.ClaimOnly{Memory: store.Memory{Window: window}}}
	return mutants.Model(store.KindClaimOnly, model.NoFault, setting).(*inprocess.Memory)
}

// withStall makes the calls that arrive between from and from+length after the first call wait until
// that time has passed, as on a machine that is overloaded for a moment.
func withStall(s *inprocess.Memory, from, length time.Duration) *inprocess.Memory {
	start := time.Now().Add(from)
	s.Front = func(behind store.Store) store.Store {
		return &wrap.Store{To: behind, By: func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
			if !time.Now().Before(start) {
				time.Sleep(time.Until(start.Add(length)))
			}
			return do(ctx)
		}}
	}
	return s
}

func TestRunRecordsWhatItObserved(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/age")
	for _, tc := range []struct{ observe, window, want time.Duration }{
		{0, 0, 82 * time.Second},
		{0, time.Hour, 82 * time.Second},
		{0, 90 * time.Second, 81 * time.Second},
		{0, 30 * time.Second, 27 * time.Second},
		{3 * time.Second, time.Hour, 3 * time.Second},
		{time.Hour, time.Hour, 54 * time.Minute},
		{time.Hour, 0, time.Hour},
	} {
		res := runAsUser(t, 1, c, tc.observe, func() kit.Subject { return storeWithWindow(tc.window, nil) })
		if res.Remembered != tc.want {
			t.Errorf("Observe %v, window %v: Remembered = %v, want %v\n%s", tc.observe, tc.window, res.Remembered, tc.want, res.Text())
		}
		if res.Took != tc.want {
			t.Errorf("Observe %v, window %v: the check took %v, want %v", tc.observe, tc.window, res.Took, tc.want)
		}
	}
}

func TestLeaseStoreIsObservedForTheDefaultTiming(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/age")
	res := runAsUser(t, 1, c, 0, func() kit.Subject { return mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}) })
	if res.Remembered != observation.Default {
		t.Errorf("Remembered = %v, want %v\n%s", res.Remembered, observation.Default, res.Text())
	}
}

// The stall delays the last claims beyond the window, so the run must report the age before them.
func TestStallShortensTheObservation(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/age")
	res := runAsUser(t, 1, c, 0, func() kit.Subject {
		return withStall(storeWithWindow(30*time.Second, nil), 26*time.Second, 5*time.Second)
	})

	if res.Outcome != kit.Pass {
		t.Fatalf("want a pass\n%s", res.Text())
	}
	if want := 27 * time.Second * 3 / 4; res.Remembered != want {
		t.Errorf("Remembered = %v, want %v", res.Remembered, want)
	}
	if len(res.Advice()) != 1 {
		t.Errorf("advice = %q, want one remark about the slow machine", res.Advice())
	}
}

func TestNoObservationIsInconclusive(t *testing.T) {
	kitTest(t)
	c, _ := checks.Get("memory/age")
	res := runAsUser(t, 1, c, 0, func() kit.Subject {
		return withStall(storeWithWindow(6*time.Second, nil), time.Second, 6*time.Second)
	})
	if !res.Disturbed {
		t.Errorf("want an inconclusive result that is worth a retry, got\n%s", res.Text())
	}
}

// A correct store passes whenever the machine stalls, for 40% of the window or for almost the 10 s
// after which a call times out.
func TestCorrectWindowsPassOnALoadedMachine(t *testing.T) {
	kitTest(t)
	t.Parallel()
	for _, window := range []time.Duration{6 * time.Second, 30 * time.Second, time.Minute, coveredWindow, time.Hour} {
		for _, c := range observingChecks() {
			t.Run(fmt.Sprintf("%v/%s", window, c.ID), func(t *testing.T) {
				stall := min(window*4/10, 9*time.Second)
				for from := time.Duration(0); from < min(3*window, 100*time.Second); from += stall / 2 {
					res := runAsUser(t, 1, c, 0, func() kit.Subject {
						lag := func() time.Duration { return 30 * time.Millisecond }
						return withStall(storeWithWindow(window, lag), from, stall)
					})
					if res.Outcome != kit.Pass {
						t.Fatalf("a stall of %v after %v: want a pass\n%s", stall, from, res.Text())
					}
				}
			})
		}
	}
}

// The workload slows down with the store, but must not claim a slot whose window has ended.
func TestSlowStoreWithAShortWindowIsLinearizable(t *testing.T) {
	kitTest(t)
	t.Parallel()
	lag := func() time.Duration { return 30 * time.Millisecond } // in each direction

	for _, id := range []string{"linear/shared", "linear/cut-off"} {
		c, _ := checks.Get(id)
		for seed := range seedCount(5) {
			res := runAsUser(t, seed, c, 0, func() kit.Subject { return storeWithWindow(6*time.Second, lag) })
			if res.Outcome != kit.Pass {
				t.Errorf("seed %d: want a pass\n%s", seed, res.Text())
			}
		}
	}
}
