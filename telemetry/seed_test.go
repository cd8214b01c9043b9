package telemetry

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Seed finds the same successes with and without the jobs' states, and with them needs few calls.
func TestSeedManyJobs(t *testing.T) {
	const jobs = 1500
	const running = store.Outcome(0)
	outcomesOf := func(i int) []store.Outcome {
		switch {
		case i%100 == 1:
			return []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed}
		case i%100 == 2:
			return []store.Outcome{store.OutcomeSuccess, running}
		case i%100 == 3:
			return []store.Outcome{store.OutcomeFailed}
		case i%4 == 0:
			return nil
		}
		return []store.Outcome{store.OutcomeSuccess, store.OutcomeSuccess}
	}

	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var names []string
		want := map[string]float64{}
		for i := range jobs {
			name := fmt.Sprint("job-", i)
			names = append(names, name)
			for _, outcome := range outcomesOf(i) {
				time.Sleep(time.Second)
				recordRun(t, mem, name, outcome)
				if outcome == store.OutcomeSuccess {
					want[name] = float64(time.Now().Unix())
				}
			}
		}

		seed := func(s store.Store) {
			t.Helper()
			p := newProbe(t, Config{})
			if err := p.Seed(t.Context(), s, names...); err != nil {
				t.Fatal(err)
			}

			got := p.read(t)
			for _, name := range names {
				if v := got["anarchon.job.last_success{anarchon.job.name="+name+"}"]; v != want[name] {
					t.Fatalf("%s: the last success was at %v, want %v", name, v, want[name])
				}
			}
		}

		const roundTrip = time.Millisecond
		var calls atomic.Int64
		start := time.Now()
		seed(&wrap.Store{To: mem, By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
			calls.Add(1)
			time.Sleep(roundTrip)
			return call(ctx)
		}})
		if limit := int64(jobs / 20); calls.Load() > limit {
			t.Errorf("Seed made %d calls for %d jobs, want at most %d", calls.Load(), jobs, limit)
		}
		if trips := int64(time.Since(start) / roundTrip); trips > calls.Load()/3 {
			t.Errorf("Seed waited for %d round trips, want most of its %d calls to be concurrent", trips, calls.Load())
		}

		seed(struct{ store.Store }{mem}) // hides the states
	})
}

// recordRun stores a run of the job for the current time. With the zero outcome, the run stays open.
func recordRun(t *testing.T, s store.Store, job string, outcome store.Outcome) {
	t.Helper()
	slot := time.Now().UnixMilli()
	won, err := s.Claim(t.Context(), store.ClaimRequest{
		Job: job, Slot: slot, ID: store.NewClaimID(), Instance: "i", Reason: store.ReasonScheduled, Lease: time.Minute,
		MaxLate: time.Hour, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 10,
	})
	if err != nil || won.Verdict != store.VerdictWon {
		t.Fatalf("Claim = %+v, %v; want a grant", won, err)
	}
	if outcome == 0 {
		return
	}

	if _, err := s.Finish(t.Context(), store.FinishRequest{Job: job, Slot: slot, Token: won.Token, Outcome: outcome}); err != nil {
		t.Fatal(err)
	}
}
