package schedulertest

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// These tests of Timing.RetryFor have many jobs, unequal hosts or a limit on concurrent runs.

func TestAnotherInstanceRetriesFirst(t *testing.T) {
	for name, tt := range map[string]struct{ retryFor, failsAfter, jitter time.Duration }{
		"immediate failure":      {retryFor: time.Hour},
		"slow failure":           {retryFor: time.Hour, failsAfter: 45 * time.Second},
		"time for one retry":     {retryFor: 2 * time.Minute, failsAfter: 35 * time.Second},
		"failure near the limit": {retryFor: 10 * time.Minute, failsAfter: 8*time.Minute + 45*time.Second},
		"others in their jitter": {retryFor: time.Hour, jitter: 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				const jobCount = 60
				var succeeded atomic.Int32
				job := w.retriedJob(func(_ context.Context, run core.Run) error {
					if run.Instance == "broken" {
						time.Sleep(tt.failsAfter)
						return errRelayDown
					}
					succeeded.Add(1)
					return nil
				})
				job.Timing.RetryFor = tt.retryFor
				if tt.jitter > 0 {
					job.Timing.Jitter = tt.jitter
					job.Timing.MaxLate = tt.jitter + time.Minute
				}
				jobs := copiesOf(job, jobCount)

				// The broken instance starts first, so each of its sweeps precedes those of the others.
				broken := w.start(core.Options{Instance: "broken"}, jobs...)
				for range 2 {
					time.Sleep(300 * time.Millisecond)
					w.start(core.Options{}, jobs...)
				}
				at(retriedSlot + 20*time.Minute)

				failures := eventsOf[core.Failed](broken)
				if len(failures) == 0 {
					t.Fatal("the broken instance won no slot")
				}
				for _, f := range failures {
					if f.Run.Retry > 0 {
						t.Errorf("retry %d of %s ran on the broken instance", f.Run.Retry, f.Run.Job)
					}
				}
				if got := succeeded.Load(); got != jobCount {
					t.Errorf("%d jobs succeeded, want %d", got, jobCount)
				}
			})
		})
	}
}

// The broken instances start first, so each of their sweeps precedes that of the healthy instance.
func TestRetriesGetPastTwoBrokenInstances(t *testing.T) {
	skipStatisticsIfReduced(t)
	inWorld(t, func(t *testing.T, w *world) {
		const jobCount = 200
		var succeeded atomic.Int32
		job := w.retriedJob(func(_ context.Context, run core.Run) error {
			if run.Instance != "healthy" {
				return errRelayDown
			}
			succeeded.Add(1)
			return nil
		})
		job.Timing.RetryFor = 6 * time.Hour

		for _, name := range []string{"broken-1", "broken-2", "healthy"} {
			w.start(core.Options{Instance: name}, copiesOf(job, jobCount)...)
			time.Sleep(300 * time.Millisecond)
		}
		at(retriedSlot + job.Timing.RetryFor)

		t.Logf("%d of %d jobs succeeded", succeeded.Load(), jobCount)
		if got, want := int(succeeded.Load()), jobCount*97/100; got < want {
			t.Errorf("%d jobs succeeded, want at least %d", got, want)
		}
	})
}

// lastFailuresOf counts the Failed events that announce no retry.
func lastFailuresOf(all ...*instance) (n int) {
	for _, f := range failuresOf(all) {
		if f.RetryAt.IsZero() {
			n++
		}
	}
	return n
}

func TestLoneInstanceMakesEveryRetry(t *testing.T) {
	for _, retryFor := range []time.Duration{2 * time.Minute, 5 * time.Minute} {
		for _, failsAfter := range []time.Duration{0, 20 * time.Second, 55 * time.Second} {
			inWorld(t, func(t *testing.T, w *world) {
				const jobCount = 20
				job := w.retriedJob(func(context.Context, core.Run) error {
					time.Sleep(failsAfter)
					return errRelayDown
				})
				job.Timing.RetryFor = retryFor
				in := w.start(core.Options{}, copiesOf(job, jobCount)...)
				at(retriedSlot + retryFor + time.Minute)

				if got := lastFailuresOf(in); got != jobCount {
					t.Errorf("RetryFor %v, runs of %v: %d jobs reported a last failure, want %d", retryFor, failsAfter, got, jobCount)
				}
			})
		}
	}
}

func TestLastRetriesFitIntoMaxRuns(t *testing.T) {
	skipStatisticsIfReduced(t)

	inWorld(t, func(t *testing.T, w *world) {
		const jobCount = 100
		jobs := copiesOf(w.retriedJob(func(context.Context, core.Run) error {
			time.Sleep(20 * time.Second)
			return errRelayDown
		}), jobCount)
		o := core.Options{MaxRuns: 3}
		all := []*instance{w.start(o, jobs...), w.start(o, jobs...), w.start(o, jobs...)}
		at(retriedSlot + 2*time.Hour + time.Minute)

		if got := lastFailuresOf(all...); got != jobCount {
			t.Errorf("%d jobs reported a last failure, want %d", got, jobCount)
		}
	})
}

func TestRetriesYieldToAHealthyJob(t *testing.T) {
	skipStatisticsIfReduced(t)

	healthyRuns := func(retryFor time.Duration) int32 {
		var runs atomic.Int32
		inWorld(t, func(t *testing.T, w *world) {
			hanging := w.retriedJob(func(ctx context.Context, _ core.Run) error {
				<-ctx.Done()
				return ctx.Err()
			})
			hanging.Timeout = 45 * time.Second
			hanging.Timing.RetryFor = retryFor
			hanging.Timing.CatchUp = time.Hour
			healthy := core.Job{Name: "healthy", Schedule: core.Every(time.Minute), Handler: func(context.Context, core.Run) error {
				runs.Add(1)
				return nil
			}}
			w.start(core.Options{MaxRuns: 5}, append(copiesOf(hanging, 100), healthy)...)

			at(retriedSlot + 20*time.Minute) // every first run has ended
			runs.Store(0)
			at(retriedSlot + 56*time.Minute)
		})
		return runs.Load()
	}

	with := healthyRuns(2 * time.Hour)
	without := healthyRuns(0)
	t.Logf("of 36 slots, the healthy job ran %d with retries and %d without", with, without)
	if with < without-1 {
		t.Errorf("the healthy job ran %d slots, want about %d as without retries", with, without)
	}
}

func TestRetryRunsOnABusyInstance(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := w.reportJob(20 * time.Second)
		// In every second, one of these jobs briefly waits for the other.
		frequent := core.Job{
			Name:     "frequent",
			Schedule: core.Every(time.Second),
			Timing:   core.Timing{Jitter: core.Disabled},
			Handler: func(context.Context, core.Run) error {
				time.Sleep(100 * time.Millisecond)
				return nil
			},
		}
		w.start(core.Options{MaxRuns: 1}, append(copiesOf(frequent, 2), job)...)

		// Sweeps, which find the retry, fall on whole seconds too.
		at(retriedSlot + 3*time.Minute)
		const minRetries, maxRetries = 1, 1
		w.wantRetries(minRetries, maxRetries)
	})
}

func TestRetriesYieldToATakeover(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const crashAt = retriedSlot + 10*time.Minute
		long := w.retriedJob(func(ctx context.Context, _ core.Run) error {
			<-ctx.Done()
			return ctx.Err()
		})
		failing := named(long, "failing")
		failing.Handler = func(_ context.Context, run core.Run) error {
			if run.Retry > 0 {
				time.Sleep(time.Minute)
			}
			return errRelayDown
		}

		holder := w.start(core.Options{}, long)
		at(afterFailure)
		w.start(core.Options{MaxRuns: 1}, append(copiesOf(failing, 60), long)...)
		at(crashAt)
		crashAll(holder)

		at(crashAt + 95*time.Second) // a lease, and the retry that is running at its end
		if got := len(w.ran()); got != 2 {
			t.Errorf("the crashed run has had %d attempts, want 2", got)
		}
	})
}
