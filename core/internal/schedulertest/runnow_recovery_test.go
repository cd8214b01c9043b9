package schedulertest

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// A user's test ends an outage and calls RunNow, without letting any time pass.
func TestRunNowFollowsSetDown(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at(40 * time.Minute)
		st := coretest.NewStore(store.KindLease)
		s, err := core.New(st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}
		ok(t, s.Add(core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: w.working(time.Second)}))
		w.wg.Go(func() { ok(t, s.Run(t.Context())) })

		at(41 * time.Minute)
		st.SetDown(true)
		at(42 * time.Minute)
		wantError(t, s.RunNow(t.Context(), "job", 0, kim), store.ErrNotApplied, "the store is down")

		st.SetDown(false)
		ok(t, s.RunNow(t.Context(), "job", 0, kim))
		synctest.Wait()
		if got := len(w.ran()); got != 1 {
			t.Errorf("got %d runs, want 1", got)
		}
		if took := since(time.Now()) - 42*time.Minute; took != 0 {
			t.Errorf("the calls took %v, want no time", took)
		}
	})
}

func TestRunNowOutlastsARecallThatHangs(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		at(40 * time.Minute)
		in := w.start(core.Options{}, hourly(w.working(time.Second)))
		at(41 * time.Minute)
		in.link.set(hung)

		at(42 * time.Minute)
		err := in.RunNow(t.Context(), "job", 0, kim)
		wantError(t, err, store.ErrNotApplied, "hung")
		if errors.Is(err, store.ErrUnknown) {
			t.Errorf("error %q matches ErrUnknown, although no claim was sent", err)
		}

		for sent := in.link.called("recall"); in.link.called("recall") == sent; {
			time.Sleep(100 * time.Millisecond)
		}
		in.link.set(whole)
		ok(t, in.RunNow(t.Context(), "job", 0, kim))
	})
}

// besideARun calls test for each Overlap, one second after holder has started a run of ten minutes at
// 01:00. The other instance has been disconnected since before that run.
func besideARun(t *testing.T, name string, test func(t *testing.T, w *world, job core.Job, holder, other *instance)) {
	for _, overlap := range []store.Overlap{core.OverlapSkip, core.OverlapAllow} {
		t.Run(fmt.Sprintf("%s/%v", name, overlap), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				at(59 * time.Minute)
				job := core.Job{Name: "job", Schedule: core.Manual, Handler: w.working(10 * time.Minute)}
				job.Timing.Overlap = overlap
				holder := w.start(core.Options{}, job)
				other := w.start(core.Options{}, job)

				at(time.Hour - time.Second)
				other.link.set(cut)
				at(time.Hour)
				ok(t, holder.RunNow(t.Context(), "job", time.Now().UnixMilli(), kim))

				at(time.Hour + time.Second)
				test(t, w, job, holder, other)
			})
		})
	}
}

// wantRunNowToSpare calls RunNow, which only OverlapSkip may refuse, and checks the final history of
// the older run.
func wantRunNowToSpare(t *testing.T, in *instance, job core.Job, history string) {
	t.Helper()
	now := time.Now()
	err := in.RunNow(t.Context(), "job", now.UnixMilli(), kim)
	if job.Timing.Overlap == core.OverlapSkip {
		wantError(t, err, core.ErrRefused, "already running")
	} else {
		ok(t, err)
		history += fmt.Sprintf(", %v/1 success", since(now))
	}

	time.Sleep(11 * time.Minute)
	in.w.wantHistory("job", history)
}

func TestRunNowSparesAHealthyUnseenRun(t *testing.T) {
	for name, restarts := range map[string]bool{"after an outage": false, "after a start": true} {
		besideARun(t, name, func(t *testing.T, w *world, job core.Job, holder, other *instance) {
			holder.link.set(cut)
			time.Sleep(time.Minute)
			time.AfterFunc(5*time.Second, func() { holder.link.set(whole) })

			if restarts {
				other = w.start(core.Options{}, job)
			}
			other.link.set(whole)
			wantRunNowToSpare(t, other, job, "1h0m0s/1 success")
		})
	}
}

func TestRunNowAfterAStartLetsACrashedRunRestart(t *testing.T) {
	for _, tt := range []struct {
		name             string
		downtime, uptime time.Duration
		firstSweepFails  bool
	}{
		{name: "before the first sweep", downtime: time.Minute},
		{name: "early in the grace", downtime: time.Minute, uptime: time.Second},
		{name: "late in the grace", downtime: time.Minute, uptime: 12 * time.Second},
		{name: "just before the lease expires", downtime: 25 * time.Second, uptime: 3800 * time.Millisecond},
		{name: "before the second sweep", downtime: time.Minute, uptime: 10 * time.Millisecond, firstSweepFails: true},
		{name: "after the second sweep", downtime: time.Minute, uptime: 3 * time.Second, firstSweepFails: true},
	} {
		besideARun(t, tt.name, func(t *testing.T, w *world, job core.Job, holder, _ *instance) {
			holder.kill()
			time.Sleep(tt.downtime)

			restarted := w.start(core.Options{})
			if tt.firstSweepFails {
				restarted.link.setFor(cut, "recall")
				time.AfterFunc(5*time.Millisecond, func() { restarted.link.setFor(whole) })
			}
			ok(t, restarted.Add(job))

			time.Sleep(tt.uptime)
			wantRunNowToSpare(t, restarted, job, "1h0m0s/1 interrupted, 1h0m0s/2 success")
		})
	}
}

func TestRunNowStopsWaitingForATakeover(t *testing.T) {
	besideARun(t, "claims fail", func(t *testing.T, w *world, job core.Job, holder, _ *instance) {
		holder.kill()
		time.Sleep(time.Minute)

		restarted := w.start(core.Options{}, job)
		restarted.link.setFor(cut, "claim")
		time.AfterFunc(40*time.Second, func() { restarted.link.setFor(whole) })
		wantError(t, restarted.RunNow(t.Context(), "job", 0, kim), core.ErrRefused, "waiting for a takeover")
	})
}

func TestRunNowBeforeTheFirstSweepReplacesAnOldCrashedRun(t *testing.T) {
	besideARun(t, "an hour old", func(t *testing.T, w *world, job core.Job, holder, _ *instance) {
		holder.kill()
		at(2 * time.Hour)

		ok(t, w.start(core.Options{}, job).RunNow(t.Context(), "job", 0, kim))
		w.wantHistory("job", "1h0m0s/1 interrupted, 2h0m0s/1 running")
	})
}

func TestRequestAfterAStartLetsACrashedRunRestart(t *testing.T) {
	besideARun(t, "a minute old", func(t *testing.T, w *world, job core.Job, holder, _ *instance) {
		holder.kill()
		time.Sleep(time.Minute)

		w.submit(0)
		job.Handler = w.working(time.Minute) // ends before the request expires
		w.start(core.Options{}, job)
		time.Sleep(3 * time.Minute)

		runs := w.wantRuns(0, 3)
		if got := runs[1].Attempt; got != 2 {
			t.Errorf("the first handler after the start has Attempt = %d, want 2", got)
		}
	})
}

// After three failed recalls, an instance claims without knowing the unfinished runs. A caller that
// retries must not bring that moment forward.
func TestRetriesOfRunNowKeepTheBackoffOfRecalls(t *testing.T) {
	besideARun(t, "recalls fail briefly", func(t *testing.T, w *world, job core.Job, holder, _ *instance) {
		holder.link.set(cut)
		time.Sleep(time.Minute)
		time.AfterFunc(5*time.Second, func() { holder.link.set(whole) })

		started := w.start(core.Options{})
		started.link.setFor(cut, "recall")
		time.AfterFunc(50*time.Millisecond, func() { started.link.setFor(whole) })
		ok(t, started.Add(job))

		slot := time.Now().UnixMilli()
		for errors.Is(started.RunNow(t.Context(), "job", slot, kim), store.ErrNotApplied) {
			time.Sleep(time.Millisecond)
		}

		history := "1h0m0s/1 success"
		if job.Timing.Overlap == core.OverlapAllow {
			history += ", 1h1m1s/1 success"
		}
		time.Sleep(11 * time.Minute)
		w.wantHistory("job", history)
	})
}
