package schedulertest

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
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
			t.Errorf("%+v", got)
		}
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

func (goexitSchedule) MinGap() time.Duration { runtime.Goexit(); return 0 }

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
		if got := quiet.Jobs(); len(got) != 1 || got[0].Name != "a" || got[0].Schedule != "every 1h" || len(got[0].Next) != 3 || since(got[0].Next[2]) != 3*time.Hour || got[0].Runs != nil {
			t.Errorf("before Run: %+v", got)
		}
		a := w.start(core.Options{Instance: "a"}, job)
		b := w.start(core.Options{Instance: "b"}, job)
		ok(t, a.RunNow(t.Context(), "job", 0, kim))
		time.Sleep(time.Minute)
		now := a.Jobs()[0].Runs
		if len(now) != 1 || now[0].Doing != core.Running || now[0].Holder != "a" || now[0].Attempt != 1 || since(now[0].Since).Round(time.Second) != 6*time.Minute || now[0].Left < 20*time.Second {
			t.Errorf("the runner: %+v", now)
		}
		now = b.Jobs()[0].Runs
		if len(now) != 1 || now[0].Doing != core.StandingBy || now[0].Holder != "a, asked by kim: to see" || now[0].Left < 20*time.Second {
			t.Errorf("the standby: %+v", now)
		}
		a.stop()
		<-a.err
		if got := a.Jobs(); len(got) != 1 || len(got[0].Runs) != 0 {
			t.Errorf("after Run: %+v", got)
		}
	})
}
