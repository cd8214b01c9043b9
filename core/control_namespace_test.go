package core_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// idleScheduler returns a scheduler that never runs, and its store. The scheduler has the job
// "job". Another instance has registered the job "other", holds a run of it, and does not respond.
func idleScheduler(t *testing.T) (*core.Scheduler, *model.Store) {
	st := model.New(model.Options{})
	s, err := core.New(st, core.Options{Logger: discard})
	if err != nil {
		t.Fatal(err)
	}
	ok(t, s.Add(hourly(func(context.Context, core.Run) error { return nil })))
	record := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: "every 1h"}}}
	_, err = st.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey("other"))}})
	ok(t, err)
	_, err = st.Claim(t.Context(), store.JobState{}.ByHand("other", time.Now().UnixMilli(), 0, "b"))
	ok(t, err)
	return s, st
}

// TestControlWithShortDeadline checks that callers whose deadline is shorter than the waits of
// PauseAll and Stop still succeed, on a scheduler that is not running.
func TestControlWithShortDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, st := idleScheduler(t)
		short := func() context.Context {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			t.Cleanup(cancel)
			return ctx
		}
		ok(t, s.PauseAll(short(), 0, kim))
		ok(t, s.Stop(short(), "other", kim))
		ok(t, s.Resume(short(), "other", kim))
		inv, err := operator.ReadInventory(t.Context(), st)
		ok(t, err)
		for job, want := range map[string]bool{"job": true, "added later": true, "other": false} {
			if _, paused := inv.Pause(job); paused != want {
				t.Errorf("%s: paused = %t, want %t", job, paused, want)
			}
		}
		if !inv.States["job"].Pause.IsForAll() || inv.States["other"].Last.Error != "stopped by kim: to see" {
			t.Errorf("states = %+v", inv.States)
		}
	})
}

// TestPauseAllCoversLaterJobs checks that PauseAll also applies to a job that is deployed during
// the pause and to a job whose own pause ends, and that Resume exempts one job.
func TestPauseAllCoversLaterJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(0))
		start := func(jobs ...string) *core.Scheduler {
			s, err := core.New(w.st, core.Options{Logger: discard})
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range jobs {
				ok(t, s.Add(named(job, name)))
			}
			stopped := make(chan error, 1)
			go func() { stopped <- s.Run(t.Context()) }()
			t.Cleanup(func() { ok(t, <-stopped) })
			return s
		}
		a := start("timed", "exempt")
		ok(t, a.Pause(t.Context(), "timed", time.Minute, kim))
		ok(t, a.PauseAll(t.Context(), 0, kim))
		ok(t, a.Resume(t.Context(), "exempt", kim))
		start("later")
		at(time.Hour + time.Minute)
		ok(t, a.ResumeAll(t.Context(), kim))
		at(2*time.Hour + time.Minute)
		for job, want := range map[string]bool{"timed": false, "later": false, "exempt": true} {
			if got := w.history(job); slices.Contains(got, "1h0m0s/1 success") != want || !slices.Contains(got, "2h0m0s/1 success") {
				t.Errorf("history of %s is %q", job, got)
			}
		}
	})
}

func TestSchedulerForget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, st := idleScheduler(t)
		wantError(t, s.Forget(t.Context(), "job"), core.ErrRefused, "this instance has the job")
		wantError(t, s.Forget(t.Context(), "ohter"), core.ErrUnknownJob)
		wantError(t, s.Forget(t.Context(), ""), store.ErrInvalid)
		ok(t, s.Forget(t.Context(), "other"))
		if inv, err := operator.ReadInventory(t.Context(), st); err != nil || len(inv.Names()) != 0 {
			t.Errorf("visible jobs = %q, %v", inv.Names(), err)
		}
	})
}
