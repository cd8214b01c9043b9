package bench

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/status"
)

// newScheduler returns a scheduler without jobs, whose plugin has connected through the meter.
func (m *meteredStore) newScheduler() *core.Scheduler {
	s, err := core.New(m.metered.openPlugin(m.t), core.Options{Logger: quiet})
	check(m.t, err)
	return s
}

// idleJobs returns jobs that are never due.
func (m *meteredStore) idleJobs(names []string) []core.Job {
	schedule, err := core.ParseSchedule(neverDue, time.UTC)
	check(m.t, err)

	jobs := make([]core.Job, len(names))
	for i, name := range names {
		jobs[i] = core.Job{Name: name, Schedule: schedule, Handler: func(context.Context, core.Run) error { return nil }}
	}
	return jobs
}

// measureStatusPage measures each view until its reads in the background have ended. The scheduler
// does not run, as in anarchon ui.
func (m *meteredStore) measureStatusPage() {
	page := status.New(m.newScheduler(), status.Options{})
	view := func(name, query, want string) {
		m.measure(name, func() {
			await.Until(m.t, name+" to show "+want, func() bool {
				w := httptest.NewRecorder()
				page.ServeHTTP(w, httptest.NewRequest("GET", "/"+query, nil))
				return w.Code == http.StatusOK && strings.Contains(w.Body.String(), want)
			})
			m.awaitQuiet()
		})
	}

	last := burstJob(m.jobs - 1)
	view("page, first load", "", burstJob(0))
	view("page, poll", "", burstJob(0))
	view("page, search", "?q="+last[:len(last)-1], last)
	view("page, job", "?job="+last, "Succeeded")
	view("page, JSON", "?format=json", last)
}

// measureAPI measures the methods of core.Scheduler that use the store.
func (m *meteredStore) measureAPI() {
	ctx := m.t.Context()
	s := m.newScheduler()
	by := core.By{Who: "bench", Why: "bench"}
	job := burstJob(0)
	call := func(name string, method func() error) {
		m.measure(name, func() { check(m.t, method()) })
	}

	// The scheduler does not run yet, so no poll adds to these counts.
	call("History", func() error {
		_, err := s.History(ctx, job, 100)
		return err
	})
	call("Pause", func() error { return s.Pause(ctx, job, 0, by) })
	call("Resume", func() error { return s.Resume(ctx, job, by) })
	m.awaitHeldRun(2)
	call("Stop", func() error { return s.Stop(ctx, heldJob, by) })
	call("PauseAll", func() error { return s.PauseAll(ctx, 0, by) })
	call("ResumeAll", func() error { return s.ResumeAll(ctx, by) })
	call("Forget", func() error { return s.Forget(ctx, job) })

	// ForgetRemoved skips jobs that were registered in the last five minutes.
	m.editRecords(func(record *control.Job) { record.Definition.Since -= time.Hour.Milliseconds() })
	m.measure("ForgetRemoved", func() {
		forgotten, err := s.ForgetRemoved(ctx, "burst/")
		check(m.t, err)
		if forgotten != m.jobs-1 {
			m.t.Errorf("ForgetRemoved = %d, want the other %d jobs", forgotten, m.jobs-1)
		}
	})
	call("Prune, nothing to delete", func() error {
		_, err := s.Prune(ctx, "burst/", time.Hour)
		return err
	})

	m.measureRunningScheduler(s, by)
}

// measureRunningScheduler measures calls until the scheduler is idle again.
func (m *meteredStore) measureRunningScheduler(s *core.Scheduler, by core.By) {
	ctx, stop := context.WithCancel(m.t.Context())
	defer stop()
	ended := make(chan error, 1)
	jobs := m.idleJobs(m.jobNames())
	call := func(name string, method func()) {
		m.measure(name, func() {
			method()
			m.awaitQuiet()
		})
	}

	check(m.t, s.Sync("burst/", jobs))
	call("Run", func() { go func() { ended <- s.Run(ctx) }() })
	call("Sync, no change", func() { check(m.t, s.Sync("burst/", jobs)) })
	call("Remove, all jobs", func() {
		for _, j := range jobs {
			check(m.t, s.Remove(j.Name))
		}
	})
	call("Add, all jobs", func() {
		for _, j := range jobs {
			check(m.t, s.Add(j))
		}
	})

	check(m.t, s.Add(m.idleJobs([]string{"manual"})[0]))
	call("RunNow", func() { check(m.t, s.RunNow(ctx, "manual", 0, by)) })

	m.measure("shutdown", func() {
		stop()
		check(m.t, <-ended)
	})
}
