package schedulertest

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// An instance that has just started cannot know whether an outage has just ended, so it waits for the
// holders of expired runs. These tests check that wait, and what a restart must not cost.

// crashTime is when crashDuringRun kills the holder.
const crashTime = time.Hour + 7*time.Second

// crashDuringRun lets an instance start the job's slot of 1:00, and kills the instance.
func (w *world) crashDuringRun(job core.Job) {
	at(time.Hour - time.Second)
	job.Start = midnight.Add(time.Hour)
	job.Handler = w.working(time.Hour)
	holder := w.start(core.Options{}, job)

	at(crashTime)
	crashAll(holder)
}

// storeWithoutLeaseEnds omits the optional field UnfinishedRun.End.
type storeWithoutLeaseEnds struct{ *model.Store }

func (s storeWithoutLeaseEnds) Unfinished(ctx context.Context, req store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ans, err := s.Store.Unfinished(ctx, req)
	for i := range ans.Runs {
		ans.Runs[i].End = 0
	}
	return ans, err
}

// Without a link, the first recall returns before the virtual clock has advanced.
func TestStartOnAnInstantStoreWaitsForTheHolder(t *testing.T) {
	check := func(w *world, st store.Store) {
		job := hourly(w.working(time.Second))
		w.crashDuringRun(job)
		time.Sleep(time.Minute)
		w.deploy(st, job)

		time.Sleep(12 * time.Second)
		w.wantHistory("job", "1h0m0s/1 running")
		time.Sleep(3 * time.Second)
		w.wantHistory("job", "1h0m0s/1 interrupted, 1h0m0s/2 success")
	}

	inWorld(t, func(_ *testing.T, w *world) { check(w, w.st) })
	inWorld(t, func(_ *testing.T, w *world) { check(w, storeWithoutLeaseEnds{w.st}) })
}

func TestShortLivedInstancesRunEverySlotAfterACrash(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: w.working(time.Second)}
		w.crashDuringRun(job)

		for _, start := range []time.Duration{2*time.Hour + time.Second, 3*time.Hour - time.Second} {
			w.runBetween(start, start+8*time.Second, w.st, job)
		}
		w.wantHistory("job", "1h0m0s/1 interrupted, 2h0m0s/1 success, 3h0m0s/1 success")
	})
}

func TestQuickRestartTakesOverInTheUsualTime(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(w.working(time.Hour))
		w.crashDuringRun(job)
		time.Sleep(20 * time.Second)
		w.start(core.Options{}, job)

		at(crashTime + 40*time.Second) // Lease + 2 × Heartbeat
		w.wantHistory("job", "1h0m0s/1 interrupted, 1h0m0s/2 running")
	})
}

func TestHandedOverRunDoesNotWaitAfterAStart(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(w.working(time.Hour))
		w.runBetween(time.Hour-time.Second, time.Hour+time.Second, w.st, job)
		time.Sleep(time.Minute)
		w.start(core.Options{}, job)

		time.Sleep(time.Second)
		w.wantHistory("job", "1h0m0s/1 interrupted handed-over, 1h0m0s/2 running")
	})
}

func TestSlotThatExpiresAfterAStartDoesNotBlameTheStore(t *testing.T) {
	for want, job := range map[core.SkipReason]core.Job{
		core.SkipSuperseded: {Schedule: core.Every(10 * time.Second)},
		core.SkipLate:       {Schedule: core.Every(time.Minute), Timing: core.Timing{MaxLate: 5 * time.Second}},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			job.Name = "job"
			job.Handler = w.working(time.Second)
			w.crashDuringRun(job)
			at(time.Hour + 59*time.Second)
			in := w.start(core.Options{}, job)
			time.Sleep(30 * time.Second)

			skips := eventsOf[core.Skipped](in)
			if len(skips) == 0 {
				t.Errorf("no slot was skipped, want one that is %s", want)
			}
			for _, skip := range skips {
				if skip.Reason != want {
					t.Errorf("a slot was skipped as %q, want %q", skip.Reason, want)
				}
			}
			if failures := eventsOf[core.StoreFailed](in); len(failures) > 0 {
				t.Errorf("the instance reported %v, want no failure of the store", failures)
			}
			if len(eventsOf[core.Succeeded](in)) == 0 {
				t.Error("no run succeeded after the wait")
			}
		})
	}
}

func TestRestartWithinALongJitterLosesNoSlot(t *testing.T) {
	const jobs = 100
	const slot = 24 * time.Hour

	for _, restartAfter := range []time.Duration{10 * time.Minute, 29 * time.Minute} {
		inWorld(t, func(t *testing.T, w *world) {
			job := core.Job{Name: "job", Schedule: core.Every(slot), Handler: w.working(0)}
			job.Timing = core.Timing{Jitter: 30 * time.Minute, MaxLate: 31 * time.Minute, NoCatchUpWhenNew: true}
			at(slot - time.Minute)
			in := w.deploy(w.st, copiesOf(job, jobs)...)

			at(slot + restartAfter)
			in.stop()
			time.Sleep(30 * time.Second)
			in = w.deploy(w.st, copiesOf(job, jobs)...)

			at(slot + 31*time.Minute)
			w.wantEachRanOnce(slot, jobs)
			if missed := eventsOf[core.Missed](in); len(missed) > 0 {
				t.Errorf("%d slots were reported as missed, want 0", len(missed))
			}
		})
	}
}
