package schedulertest

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// TestRunNow checks that a request runs the job once, immediately and on the calling instance, even
// if it is repeated concurrently, on another instance, or after the run has ended. Scheduled slots
// are unaffected.
func TestRunNow(t *testing.T) {
	for _, kind := range []model.Options{{}, {ClaimOnly: &model.ClaimOnly{}}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, kind)
			at(6 * time.Minute)
			job := hourly(w.working(time.Second))
			a := w.start(core.Options{Instance: "a"}, job)
			b := w.start(core.Options{Instance: "b"}, job)

			at(10 * time.Minute)
			slot := time.Now().UnixMilli()
			both := make(chan error, 2)
			for range 2 {
				go func() { both <- a.RunNow(t.Context(), "job", slot, kim) }()
			}
			ok(t, errors.Join(<-both, <-both))
			ok(t, b.RunNow(t.Context(), "job", slot, kim))
			time.Sleep(300 * time.Millisecond) // it still runs
			ok(t, b.RunNow(t.Context(), "job", slot, kim))
			time.Sleep(time.Second) // it has ended
			ok(t, a.RunNow(t.Context(), "job", slot, kim))
			ok(t, b.RunNow(t.Context(), "job", slot, kim))

			runs := w.ran()
			if len(runs) != 1 {
				t.Fatalf("runs are %+v, want one", runs)
			}
			run := runs[0]
			if run.Instance != "a" {
				t.Errorf("Instance = %q, want a", run.Instance)
			}
			if run.Slot != slot || run.Attempt != 1 {
				t.Errorf("ran attempt %d of slot %d, want attempt 1 of slot %d", run.Attempt, run.Slot, slot)
			}
			if want := "kim: to see"; run.By != want {
				t.Errorf("By = %q, want %q", run.By, want)
			}

			h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 9})
			if err != nil || len(h.Attempts) != 1 {
				t.Fatalf("history is %+v, %v; want one attempt", h.Attempts, err)
			}
			if !h.Attempts[0].ByHand {
				t.Error("in the history, ByHand = false, want true")
			}
			if got, want := h.Attempts[0].Instance, "a, asked by kim: to see"; got != want {
				t.Errorf("in the history, Instance = %q, want %q", got, want)
			}

			ok(t, b.RunNow(t.Context(), "job", 0, kim))
			at(time.Hour + time.Minute)
			if runs := w.ran(); len(runs) != 3 || since(runs[2].ScheduledAt) != time.Hour {
				t.Errorf("runs are %+v, want two manual runs and then the slot of 01:00", runs)
			}
		})
	}
}

// TestRunNowIsRefused checks that a refusal gives the reason and the remedy, and runs nothing.
func TestRunNowIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(time.Minute))
		a := w.start(core.Options{Instance: "a", MaxRuns: 1}, job, named(job, "other"))
		b := w.start(core.Options{Instance: "b"}, job)

		// Invalid requests.
		at(10 * time.Minute)
		wantError(t, b.RunNow(t.Context(), "other", 0, kim), core.ErrUnknownJob, `job "other"`)
		wantError(t, b.RunNow(t.Context(), "job", 0, core.By{}), store.ErrInvalid, "Who is empty")
		wantError(t, b.RunNow(t.Context(), "job", 1<<60, kim), store.ErrInvalid, "slot")
		wantError(t, b.RunNow(t.Context(), "job", time.Now().Add(-time.Hour).UnixMilli(), kim), core.ErrRefused, "the request is 1h old", "send a new request")
		wantError(t, b.RunNow(t.Context(), "job", time.Now().Add(time.Hour).UnixMilli(), kim), core.ErrRefused, "ahead of the store's clock")

		// Requests that conflict with an accepted one.
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		time.Sleep(10 * time.Second)
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), core.ErrRefused,
			`the job is already running: "a, asked by kim: to see" holds slot 2000-01-01T00:10:00`,
			"of the lease left; wait for that run to end, or stop it")
		wantError(t, a.RunNow(t.Context(), "other", 0, kim), core.ErrRefused, "MaxRuns is 1")
		before := time.Now().Add(-20 * time.Second).UnixMilli()
		time.Sleep(time.Minute)
		wantError(t, b.RunNow(t.Context(), "job", before, kim), core.ErrRefused,
			"a newer slot of the job has run since the request was made; send a new request")

		// Requests without a store, and after the shutdown.
		b.link.set(cut)
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), store.ErrNotApplied, "cut")
		b.link.set(whole)
		at(30 * time.Minute)
		b.stop()
		<-b.err
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), core.ErrStopped)

		if runs := w.ran(); len(runs) != 1 {
			t.Errorf("runs are %+v, want only that of the accepted request", runs)
		}
		if s := append(eventsOf[core.Skipped](a), eventsOf[core.Skipped](b)...); len(s) > 0 {
			t.Errorf("refused requests were reported as skipped slots: %+v", s)
		}
	})
}

func named(j core.Job, name string) core.Job {
	j.Name = name
	return j
}

// TestRunNowResponseLost loses the response to a granted claim. RunNow must report an unknown
// outcome, and the run must not be abandoned.
func TestRunNowResponseLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		a := w.start(core.Options{Instance: "a"}, hourly(w.working(time.Second)))

		at(10 * time.Minute)
		a.link.set(mute)
		slot := time.Now().UnixMilli()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		err := a.RunNow(ctx, "job", slot, kim)
		wantError(t, err, store.ErrUnknown, "may still start", "retry with the same slot")
		wantError(t, a.RunNow(t.Context(), "job", slot, kim), store.ErrUnknown)

		a.link.set(whole)
		ok(t, a.RunNow(t.Context(), "job", slot, kim))
		time.Sleep(time.Minute)
		if runs := w.ran(); len(runs) != 1 || runs[0].Slot != slot {
			t.Errorf("runs are %+v, want one of slot %d", runs, slot)
		}
	})
}

// TestRunNowWithWrongClocks checks that "now" is taken from the store's clock, and that an instance
// whose clock is too far off to run anything reports it.
func TestRunNowWithWrongClocks(t *testing.T) {
	for _, by := range []time.Duration{-time.Hour, -20 * time.Second, 20 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, model.Options{})
			at(2*time.Hour + 6*time.Minute)
			a := w.start(core.Options{Now: func() time.Time { return time.Now().Add(by) }}, hourly(w.working(time.Second)))

			at(2*time.Hour + 10*time.Minute)
			err := a.RunNow(t.Context(), "job", 0, kim)
			if by.Abs() < time.Minute {
				ok(t, err)
			} else {
				wantError(t, err, core.ErrRefused, "this instance's clock is 1h", "synchronize the clocks")
			}

			a.stop()
			<-a.err
		})
	}
}

// TestRunNowBesideACrashedRun checks that RunNow is refused while a crashed run waits for a pause
// to end, because a newer run would close it. The crashed run must be stopped explicitly first.
func TestRunNowBesideACrashedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(10 * time.Minute))
		a := w.start(core.Options{Instance: "a"}, job)
		b := w.start(core.Options{Instance: "b"}, job)
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		ok(t, a.Stop(t.Context(), "job", kim))

		at(time.Hour + time.Minute)
		runner, other := a, b
		if len(eventsOf[core.Started](b)) > 0 {
			runner, other = b, a
		}
		ok(t, other.Pause(t.Context(), "job", 0, kim))
		runner.kill()

		at(time.Hour + 5*time.Minute)
		wantError(t, other.RunNow(t.Context(), "job", 0, kim), core.ErrRefused,
			"the run of slot 2000-01-01T01:00:00Z is waiting for a takeover", "stop that run first")
		ok(t, other.Stop(t.Context(), "job", kim))
		time.Sleep(10 * time.Second)
		ok(t, other.RunNow(t.Context(), "job", 0, kim))
	})
}

// TestRunNowInTheJitter checks that a manual run does not supersede a scheduled slot that is due
// but not claimed yet.
func TestRunNowInTheJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(0))
		job.Timing.Jitter = 30 * time.Second
		a := w.start(core.Options{}, job)

		at(time.Hour + time.Millisecond)
		wantError(t, a.RunNow(t.Context(), "job", 0, kim), core.ErrRefused, "the job's scheduled slot is being claimed")

		at(time.Hour + time.Minute)
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		at(time.Hour + 2*time.Minute)
		w.wantHistory("job", "1h0m0s/1 success, 1h1m0s/1 success")
	})
}

// runNowResult is a RunNow request and its result.
type runNowResult struct {
	slot int64
	err  error
}

// TestRunNowResultsMatchTheStore calls RunNow on three instances while connections fail. A
// successful request must have a granted run, a refused request must have none, and no attempt may
// start twice.
func TestRunNowResultsMatchTheStore(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			w := newWorld(t, model.Options{})
			at(time.Minute + time.Second)
			job := core.Job{Name: "job", Schedule: core.Every(20 * time.Second), Handler: w.working(3 * time.Second)}
			job.Timing.Lease = 6 * time.Second
			all := []*instance{w.start(core.Options{MaxRuns: 1}, job), w.start(core.Options{}, job), w.start(core.Options{}, job)}

			const requests = 40
			answers := make(chan runNowResult, requests)
			faults := []fault{whole, whole, whole, cut, mute}
			var slots []int64
			for range requests {
				time.Sleep(time.Duration(rng.IntN(8000)) * time.Millisecond)
				affected := all[rng.IntN(len(all))]
				affected.link.set(faults[rng.IntN(len(faults))])

				slot := time.Now().UnixMilli()
				if len(slots) > 0 && rng.IntN(3) == 0 {
					slot = slots[len(slots)-1] // repeat the previous request
				}
				slots = append(slots, slot)
				in := all[rng.IntN(3)]
				go func() {
					ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
					defer cancel()
					answers <- runNowResult{slot, in.RunNow(ctx, "job", slot, kim)}
				}()
			}

			for _, in := range all {
				in.link.set(whole)
			}
			time.Sleep(5 * time.Minute)

			type attempt struct {
				slot   int64
				number int
			}
			started, hasRun := map[attempt]bool{}, map[int64]bool{}
			for _, r := range w.ran() {
				a := attempt{r.Slot, r.Attempt}
				if started[a] {
					t.Errorf("seed %d: run %+v started twice", seed, a)
				}
				started[a] = true
				hasRun[r.Slot] = true
			}

			granted := map[int64]bool{} // includes grants whose response did not arrive before a newer slot was due
			h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 1000})
			ok(t, err)
			for _, a := range h.Attempts {
				granted[a.Slot] = true
			}

			mayRun := map[int64]bool{} // slots for which RunNow returned success or an unknown outcome
			var results []runNowResult
			for range requests {
				result := <-answers
				results = append(results, result)
				mayRun[result.slot] = mayRun[result.slot] || result.err == nil || errors.Is(result.err, store.ErrUnknown)
			}

			for _, result := range results {
				if result.err == nil && !granted[result.slot] {
					t.Errorf("seed %d: slot %d has no run, but RunNow succeeded", seed, result.slot)
				}
				if !mayRun[result.slot] && hasRun[result.slot] {
					t.Errorf("seed %d: slot %d has a run, but every RunNow returned %v", seed, result.slot, result.err)
				}
			}
		})
	}
}
