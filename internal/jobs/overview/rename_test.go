package overview_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// These tests follow docs/operations/change-rename-remove.md with a job that is due every day at 02:00.

// releases builds the jobs of a service's releases, and records the runs that their handlers complete.
type releases struct {
	*fleet
	takes time.Duration
	day1  time.Time

	mu        sync.Mutex
	completed []string // as "NAME DAY"
}

func (r *releases) nightly(name string) core.Job {
	job := r.job(name, "0 2 * * *", 0)
	job.Handler = func(ctx context.Context, run core.Run) error {
		if err := work(ctx, r.takes); err != nil {
			return err
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.completed = append(r.completed, name+run.ScheduledAt.UTC().Format(" 2"))
		return nil
	}
	return job
}

func (r *releases) ended(name string) core.Job {
	job := r.nightly(name)
	job.End = r.day1.Add(-day)
	return job
}

func (r *releases) renamed() []core.Job { return []core.Job{r.ended("old"), r.nightly("new")} }

// watchUntil watches until the given time after the midnight with which day d begins.
func (r *releases) watchUntil(d int, after time.Duration) {
	r.watch(time.Until(r.day1.Add(time.Duration(d-1)*day + after)))
}

// wantRuns starts three instances with the job "old", runs a scenario, and compares the alarms and the runs.
func wantRuns(t *testing.T, name, alarms, runs string, scenario func(*releases)) {
	wantAlarms(t, name, alarms, func(f *fleet) {
		r := &releases{fleet: f, takes: 20 * time.Minute, day1: time.Now().Truncate(day)}
		r.start(3, r.nightly("old"))
		scenario(r)

		r.stopAll()
		if got := strings.Join(r.completed, ", "); got != runs {
			f.Errorf("completed runs = %q, want %q", got, runs)
		}
	})
}

func TestRenameByEndingTheOldName(t *testing.T) {
	wantRuns(t, "a rollback needs no command", "02:05 new missed, 03:00 new well", "old 1, new 2, old 3, old 4", func(r *releases) {
		r.watchUntil(1, 12*time.Hour)
		r.deploy(r.renamed()...)
		r.watchUntil(2, 12*time.Hour)
		r.deploy(r.nightly("old"))

		r.watchUntil(3, 3*time.Hour)
		r.must(r.instances[0].Forget(r.Context(), "new"))
		r.watchUntil(4, 3*time.Hour)
	})

	wantRuns(t, "a rollback half an hour after a slot", "", "old 1, new 2", func(r *releases) {
		r.watchUntil(1, 12*time.Hour)
		r.deploy(r.renamed()...)
		r.watchUntil(2, 2*time.Hour+30*time.Minute)
		r.deploy(r.nightly("old"))
		r.watchUntil(2, 12*time.Hour)
	})

	wantRuns(t, "during a run", "", "old 1, new 2", func(r *releases) {
		r.watchUntil(1, 2*time.Hour+10*time.Minute)
		r.deploy(r.renamed()...)
		r.watchUntil(2, 3*time.Hour)
	})

	wantRuns(t, "while the service is down over the slot", "", "old 1, new 2", func(r *releases) {
		r.watchUntil(2, 2*time.Hour)
		r.stopAll()
		time.Sleep(time.Minute)
		r.start(3, r.renamed()...)
		r.watchUntil(2, 3*time.Hour)
	})

	wantRuns(t, "with a long CatchUp", "", "old 1, new 2", func(r *releases) {
		r.watchUntil(1, 3*time.Hour)
		jobs := r.renamed()
		jobs[1].Timing.CatchUp = 8 * time.Hour
		jobs[1].Start = time.Now()
		r.deploy(jobs...)
		r.watchUntil(2, 3*time.Hour)
	})
}

func TestRemoveByEndingTheJob(t *testing.T) {
	other := func(r *releases) core.Job { return r.job("other", "0 * * * *", time.Second) }

	wantRuns(t, "ended, and deleted later", "", "old 1", func(r *releases) {
		r.watchUntil(1, 12*time.Hour)
		r.deploy(r.ended("old"), other(r))
		r.watchUntil(2, 12*time.Hour)
		r.deploy(other(r))
		r.watchUntil(4, 3*time.Hour)
	})

	wantRuns(t, "deleted, and ended as the alarm advises", "02:05 old missed, 12:02 old well", "old 1", func(r *releases) {
		r.watchUntil(1, 12*time.Hour)
		r.deploy(other(r))
		r.watchUntil(2, 12*time.Hour)

		report, err := overview.Check(r.Context(), r.store, overview.CheckOptions{Jobs: []string{"old"}})
		r.must(err)
		if detail := report.Findings[0].Detail; !strings.Contains(detail, "deploy it once with an end time before this slot") {
			r.Errorf("detail = %q, want the advice to end the job", detail)
		}

		job := r.ended("old")
		job.End = time.UnixMilli(report.Findings[0].Slot).Add(-time.Second)
		r.deploy(job, other(r))
		r.watchUntil(3, 3*time.Hour)
	})
}
