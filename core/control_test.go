package core_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

var kim = core.By{Who: "kim", Why: "to see"}

// wantError checks that err matches the given class and contains the given texts.
func wantError(t *testing.T, err, class error, says ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Errorf("%v is no %v", err, class)
		return
	}
	for _, text := range says {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("error %q does not contain %q", err, text)
		}
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// TestRunNow checks that a request runs the job once, immediately and on the calling instance, even
// if it is repeated concurrently, on another instance, or after the run has ended. Scheduled slots
// are unaffected.
func TestRunNow(t *testing.T) {
	for _, kind := range []model.Options{{}, {ClaimOnly: &model.ClaimOnly{}}} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, kind)
			at(6 * time.Minute)
			job := hourly(w.working(time.Second))
			a, b := w.start(core.Options{Instance: "a"}, job), w.start(core.Options{Instance: "b"}, job)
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
			if runs := w.ran(); len(runs) != 1 || runs[0].Instance != "a" || runs[0].Slot != slot || runs[0].Attempt != 1 || runs[0].By != "kim: to see" {
				t.Fatalf("%+v", runs)
			}
			h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 9})
			if err != nil || len(h.Attempts) != 1 || !h.Attempts[0].ByHand || h.Attempts[0].Instance != "a, asked by kim: to see" {
				t.Errorf("history is %+v, %v", h.Attempts, err)
			}
			ok(t, b.RunNow(t.Context(), "job", 0, kim))
			at(time.Hour + time.Minute)
			if runs := w.ran(); len(runs) != 3 || since(runs[2].ScheduledAt) != time.Hour {
				t.Errorf("%+v", runs)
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
		a, b := w.start(core.Options{Instance: "a", MaxRuns: 1}, job, named(job, "other")), w.start(core.Options{Instance: "b"}, job)
		at(10 * time.Minute)
		wantError(t, b.RunNow(t.Context(), "other", 0, kim), core.ErrUnknownJob, `job "other"`)
		wantError(t, b.RunNow(t.Context(), "job", 0, core.By{}), store.ErrInvalid, "by is empty")
		wantError(t, b.RunNow(t.Context(), "job", 1<<60, kim), store.ErrInvalid, "slot")
		wantError(t, b.RunNow(t.Context(), "job", time.Now().Add(-time.Hour).UnixMilli(), kim), core.ErrRefused, "the request is 1h old", "send a new request")
		wantError(t, b.RunNow(t.Context(), "job", time.Now().Add(time.Hour).UnixMilli(), kim), core.ErrRefused, "ahead of the store's clock")

		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		time.Sleep(10 * time.Second)
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), core.ErrRefused, `the job is already running: "a, asked by kim: to see" holds slot 2000-01-01T00:10:00`, "of the lease left; wait for that run to end, or stop it")
		wantError(t, a.RunNow(t.Context(), "other", 0, kim), core.ErrRefused, "MaxRuns is 1")
		before := time.Now().Add(-20 * time.Second).UnixMilli()
		time.Sleep(time.Minute)
		wantError(t, b.RunNow(t.Context(), "job", before, kim), core.ErrRefused, "a newer slot of the job has run since the request was made; send a new request")

		b.link.set(cut)
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), store.ErrNotApplied, "cut")
		b.link.set(whole)
		at(30 * time.Minute)
		b.stop()
		<-b.err
		wantError(t, b.RunNow(t.Context(), "job", 0, kim), core.ErrStopped)
		if runs := w.ran(); len(runs) != 1 {
			t.Errorf("%+v", runs)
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
			t.Errorf("%+v", runs)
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
			if err := a.RunNow(t.Context(), "job", 0, kim); by.Abs() < time.Minute {
				ok(t, err)
			} else {
				wantError(t, err, core.ErrRefused, "this instance's clock is 1h", "synchronize the clocks")
			}
			a.stop()
			<-a.err
		})
	}
}

// TestPause checks that a pause blocks new starts on all instances and does not affect running
// handlers. A manual run and its takeover ignore the pause and do not end it. Slots that fall due
// during the pause are not caught up, even after all instances restart.
func TestPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(10 * time.Minute))
		job.Timing.CatchUp = 50 * time.Minute
		a, b := w.start(core.Options{Instance: "a"}, job), w.start(core.Options{Instance: "b"}, job)
		at(time.Hour + time.Minute)
		ok(t, a.Pause(t.Context(), "job", 0, kim))
		at(2*time.Hour + time.Minute)
		const history = "0s/1 success, 1h0m0s/1 success"
		if got := strings.Join(w.history("job"), ", "); got != history {
			t.Errorf("history is %s", got)
		}
		for _, in := range []*instance{a, b} {
			j := in.Jobs()[0]
			if j.Paused != "paused by kim: to see" || !j.PausedUntil.IsZero() || j.Skipped == nil || j.Skipped.Reason != core.SkipPaused {
				t.Errorf("%+v", j)
			}
		}
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		at(2*time.Hour + 2*time.Minute)
		a.kill()
		at(3*time.Hour + time.Minute)
		b.stop()
		<-b.err
		b = w.start(core.Options{Instance: "b"}, job)
		at(3*time.Hour + 2*time.Minute)
		ok(t, b.Resume(t.Context(), "job", kim))
		ok(t, b.Resume(t.Context(), "job", kim))
		if j := b.Jobs()[0]; j.Paused != "" {
			t.Errorf("%+v", j)
		}
		at(4*time.Hour + 30*time.Minute)
		if got := strings.Join(w.history("job"), ", "); got != history+", 2h1m0s/1 interrupted, 2h1m0s/2 success, 4h0m0s/1 success" {
			t.Errorf("history is %s", got)
		}
	})
}

// TestRunNowBesideACrashedRun checks that RunNow is refused while a crashed run waits for a pause
// to end, because a newer run would close it. The crashed run must be stopped explicitly first.
func TestRunNowBesideACrashedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(10 * time.Minute))
		a, b := w.start(core.Options{Instance: "a"}, job), w.start(core.Options{Instance: "b"}, job)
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
		wantError(t, other.RunNow(t.Context(), "job", 0, kim), core.ErrRefused, "the run of slot 2000-01-01T01:00:00Z is waiting for a takeover", "stop that run first")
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
		if got := strings.Join(w.history("job"), ", "); got != "1h0m0s/1 success, 1h1m0s/1 success" {
			t.Errorf("history is %s", got)
		}
	})
}

// TestPauseInTheJitter checks that a slot granted to another instance before the pause is not taken
// as the end of the pause, whereas a slot granted later is.
func TestPauseInTheJitter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(0))
		job.Timing.Jitter, job.Timing.MaxLate = 20*time.Minute, 25*time.Minute
		both := []*instance{w.start(core.Options{Instance: "a"}, job), w.start(core.Options{Instance: "b"}, job)}
		for at(time.Hour); len(w.history("job")) == 0; {
			time.Sleep(time.Second)
		}
		runner, other := both[0], both[1]
		if len(eventsOf[core.Started](other)) > 0 {
			runner, other = other, runner
		}
		ok(t, other.Pause(t.Context(), "job", 0, kim))
		at(time.Hour + 30*time.Minute)
		if j := other.Jobs()[0]; j.Paused != "paused by kim: to see" {
			t.Errorf("after the jitter: %+v", j)
		}
		ok(t, runner.Resume(t.Context(), "job", kim))
		at(2*time.Hour + 30*time.Minute)
		if j := other.Jobs()[0]; j.Paused != "" {
			t.Errorf("after the next slot: %+v", j)
		}
	})
}

// TestPauseEnds checks that a pause with a length expires by itself.
func TestPauseEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		a := w.start(core.Options{}, hourly(w.working(0)))
		ok(t, a.Pause(t.Context(), "job", 2*time.Hour, kim))
		if j := a.Jobs()[0]; since(j.PausedUntil).Round(time.Second) != 2*time.Hour+6*time.Minute {
			t.Errorf("%+v", j)
		}
		at(4*time.Hour + time.Minute)
		if got := strings.Join(w.history("job"), ", "); got != "3h0m0s/1 success, 4h0m0s/1 success" {
			t.Errorf("history is %s", got)
		}
	})
}

// TestPauseAll checks that a job paused individually stays paused after ResumeAll, whichever pause
// came first.
func TestPauseAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(0))
		a, b := w.start(core.Options{}, named(job, "one"), named(job, "two")), w.start(core.Options{}, named(job, "three"))
		ok(t, a.Pause(t.Context(), "one", 0, kim))
		at(time.Hour + time.Minute) // the store knows three
		ok(t, a.PauseAll(t.Context(), 0, core.By{Who: "lee", Why: "moving"}))
		at(2*time.Hour + time.Minute)
		if j := a.Jobs(); j[0].Paused != "paused by kim: to see" || j[1].Paused != "paused by lee, all jobs: moving" {
			t.Errorf("%+v", j)
		}
		ok(t, b.ResumeAll(t.Context(), kim))
		at(3*time.Hour + time.Minute)
		for job, want := range map[string]string{"one": "", "two": "1h0m0s/1 success, 3h0m0s/1 success", "three": "1h0m0s/1 success, 3h0m0s/1 success"} {
			if got := strings.Join(w.history(job), ", "); got != want {
				t.Errorf("history of %s is %s", job, got)
			}
		}
	})
}

// TestStop stops a run from its holder and from another instance, and checks that it is not taken
// over.
func TestStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(time.Hour / 2))
		a, b := w.start(core.Options{}, job), w.start(core.Options{}, job)
		wantError(t, a.Stop(t.Context(), "job", kim), core.ErrRefused, "the job has no unfinished run")
		for i, from := range []*instance{a, b} {
			ok(t, a.RunNow(t.Context(), "job", 0, kim))
			time.Sleep(time.Minute)
			stopped := time.Now()
			ok(t, from.Stop(t.Context(), "job", kim))
			time.Sleep(time.Minute)
			r := w.ran()[i]
			if took := r.end.Sub(stopped); !errors.Is(r.cause, core.ErrLost) || took > 6*time.Second || from == a && took > 100*time.Millisecond {
				t.Errorf("%+v after %v", r, took)
			}
		}
		h, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 9})
		if err != nil || len(h.Attempts) != 2 || h.Attempts[0].Status != store.StatusInterrupted || h.Attempts[0].Error != "stopped by kim: to see" {
			t.Errorf("history is %+v, %v", h.Attempts, err)
		}
	})
}

// TestStopBesideATakeover checks that a run that was taken over during the request keeps running
// and is not reported as stopped.
func TestStopBesideATakeover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		s, err := core.New(staleTokenStore{w.st}, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}
		ok(t, w.start(core.Options{}, hourly(w.working(time.Minute))).RunNow(t.Context(), "job", 0, kim))
		wantError(t, s.Stop(t.Context(), "job", kim), core.ErrRefused, "the run of slot 2000-01-01T00:06:00", "was taken over")
	})
}

// staleTokenStore is a store that lists runs with stale tokens, as if they were taken over right
// afterwards.
type staleTokenStore struct{ store.Store }

func (s staleTokenStore) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ans, err := s.Store.Unfinished(ctx, req)
	for i := range ans.Runs {
		ans.Runs[i].Token--
	}
	return ans, err
}

// TestControlOnClaimOnlyStore checks that the errors explain which operations need leases.
func TestControlOnClaimOnlyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{ClaimOnly: &model.ClaimOnly{}})
		at(6 * time.Minute)
		a := w.start(core.Options{}, hourly(w.working(0)))
		for _, err := range []error{
			a.Pause(t.Context(), "job", 0, kim), a.Resume(t.Context(), "job", kim), a.PauseAll(t.Context(), 0, kim), a.Stop(t.Context(), "job", kim),
		} {
			wantError(t, err, store.ErrUnsupported, "has no leases")
		}
	})
}

// TestPauseBadInput checks that invalid input writes nothing to the store.
func TestPauseBadInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		a := w.start(core.Options{}, hourly(w.working(0)))
		wantError(t, a.Pause(t.Context(), "jbo", 0, kim), core.ErrUnknownJob, `job "jbo"`)
		wantError(t, a.Pause(t.Context(), "", 0, kim), store.ErrInvalid, "job is empty")
		wantError(t, a.Pause(t.Context(), "job", -time.Second, kim), store.ErrInvalid, "a pause of -1s")
		wantError(t, a.PauseAll(t.Context(), 0, core.By{Who: strings.Repeat("k", 191)}), store.ErrInvalid, "by is")
		wantError(t, a.Stop(t.Context(), "job", core.By{Who: "kim", Why: strings.Repeat("w", 501)}), store.ErrInvalid, "why is")
		if ans, err := w.st.Jobs(t.Context(), store.JobsRequest{Limit: 9}); err != nil || len(ans.Jobs) > 0 {
			t.Errorf("%+v, %v", ans, err)
		}
	})
}
