package schedulertest

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// reentrantSchedule is a schedule that calls back into the scheduler.
type reentrantSchedule struct {
	core.Schedule
	s *core.Scheduler
}

func (a reentrantSchedule) Next(after time.Time) time.Time {
	a.s.Healthy()
	a.s.Instance()
	return a.Schedule.Next(after)
}

// TestJobsWithCustomSchedules checks that a schedule may call the scheduler or exit the calling
// goroutine.
func TestJobsWithCustomSchedules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		s, err := core.New(w.st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}

		job := hourly(w.working(0))
		job.Schedule = reentrantSchedule{job.Schedule, s}
		ok(t, s.Add(job))
		if got := s.Jobs(); len(got) != 1 || len(got[0].Next) != 3 {
			t.Errorf("Jobs = %+v, want one job with 3 next slots", got)
		}

		// An Add whose goroutine exits must not leave the scheduler locked.
		left := make(chan struct{})
		go func() {
			defer close(left)
			s.Add(core.Job{Name: "leaves", Schedule: goexitSchedule{job.Schedule}, Handler: job.Handler})
		}()
		<-left
		ok(t, s.Add(named(job, "other")))
	})
}

type goexitSchedule struct{ core.Schedule }

func (goexitSchedule) MinGap() time.Duration {
	runtime.Goexit()
	return 0
}

// TestJobs checks the status of an instance's jobs before, during and after Run.
func TestJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(6 * time.Minute)
		job := hourly(w.working(10 * time.Minute))
		quiet, err := core.New(w.st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}

		ok(t, quiet.Add(named(job, "b")))
		ok(t, quiet.Add(named(job, "a")))
		ok(t, quiet.Remove("b"))
		before := quiet.Jobs()
		if len(before) != 1 || before[0].Name != "a" {
			t.Fatalf("before Run: Jobs = %+v, want only job a", before)
		}
		if got := before[0].Schedule; got != "every 1h" {
			t.Errorf("before Run: Schedule = %q, want every 1h", got)
		}
		if got := before[0].Next; len(got) != 3 || since(got[2]) != 3*time.Hour {
			t.Errorf("before Run: Next = %v, want 3 slots up to 03:00", got)
		}
		if got := before[0].Runs; got != nil {
			t.Errorf("before Run: Runs = %+v, want nil", got)
		}

		a := w.start(core.Options{Instance: "a"}, job)
		b := w.start(core.Options{Instance: "b"}, job)
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		time.Sleep(time.Minute)

		runs := a.Jobs()[0].Runs
		if len(runs) != 1 || runs[0].Doing != core.Running {
			t.Fatalf("the runner: Runs = %+v, want one that is running", runs)
		}
		if got := runs[0].Holder; got != "a" {
			t.Errorf("the runner: Holder = %q, want a", got)
		}
		if got := runs[0].Attempt; got != 1 {
			t.Errorf("the runner: Attempt = %d, want 1", got)
		}
		if got := runs[0].Since; since(got).Round(time.Second) != 6*time.Minute {
			t.Errorf("the runner: Since = %v, want 00:06", got)
		}
		if got := runs[0].Left; got < 20*time.Second {
			t.Errorf("the runner: Left = %v, want at least 20s", got)
		}

		runs = b.Jobs()[0].Runs
		if len(runs) != 1 || runs[0].Doing != core.StandingBy {
			t.Fatalf("the standby: Runs = %+v, want one that it stands by for", runs)
		}
		if got, want := runs[0].Holder, "a, asked by kim: to see"; got != want {
			t.Errorf("the standby: Holder = %q, want %q", got, want)
		}
		if got := runs[0].Left; got < 20*time.Second {
			t.Errorf("the standby: Left = %v, want at least 20s", got)
		}

		a.stop()
		<-a.err
		if got := a.Jobs(); len(got) != 1 || len(got[0].Runs) != 0 {
			t.Errorf("after Run: Jobs = %+v, want one job without runs", got)
		}
	})
}
