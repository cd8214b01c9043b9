package schedulertest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// runUntil runs an instance with the given context, and returns when the instance has stopped.
func (w *world) runUntil(service context.Context, o core.Options, job core.Job) {
	w.t.Helper()
	o.Logger = discard
	s, err := core.New(w.st, o)
	if err != nil {
		w.t.Fatal(err)
	}
	ok(w.t, s.Add(job))
	ok(w.t, s.Run(service))
}

// TestErrorDuringGrace checks which errors hand a run over before its handler has been cancelled.
func TestErrorDuringGrace(t *testing.T) {
	const handedOver, failed = "1h0m0s/1 interrupted handed-over", "1h0m0s/1 failed"

	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"wraps the context's error": {fmt.Errorf("query: %w", context.Canceled), handedOver},
		"does not name the context": {errors.New("signal: killed"), handedOver},
		"is marked as permanent":    {core.Permanent(context.Canceled), failed},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				service, stop := context.WithCancel(t.Context())
				w.runUntil(service, core.Options{Grace: 3 * time.Second}, hourly(func(context.Context, core.Run) error {
					stop()
					time.Sleep(2 * time.Second)
					return c.err
				}))
				w.wantHistory("job", c.want)
			})
		})
	}
}

// TestHandlerReturnsBeforeTheShutdownIsSeen lets the result of a handler race with the end of the context.
func TestHandlerReturnsBeforeTheShutdownIsSeen(t *testing.T) {
	for i := 0; i < 100 && !t.Failed(); i++ {
		inWorld(t, func(t *testing.T, w *world) {
			service, stop := context.WithCancel(t.Context())
			returns := make(chan struct{})
			isBusy := make(chan struct{}, 1)

			// The scheduler's loop reads the clock. Hold it there until both the result and the end of the
			// context are waiting, so that it may see either first.
			now := func() time.Time {
				select {
				case <-isBusy:
					stop()
					close(returns)
					time.Sleep(time.Millisecond)
				default:
				}
				return time.Now()
			}

			w.runUntil(service, core.Options{Now: now}, hourly(func(context.Context, core.Run) error {
				time.Sleep(time.Second)
				isBusy <- struct{}{}
				<-returns
				return service.Err()
			}))
			w.wantHistory("job", "1h0m0s/1 interrupted handed-over")
		})
	}
}

// TestHandlerUsesTheParentOfRunsContext ends the handler's context before the cancellation reaches Run's.
func TestHandlerUsesTheParentOfRunsContext(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		child, stop := context.WithCancel(t.Context())
		w.runUntil(child, core.Options{}, hourly(func(context.Context, core.Run) error {
			time.AfterFunc(time.Millisecond, stop)
			return context.Canceled
		}))
		w.wantHistory("job", "1h0m0s/1 interrupted handed-over")
	})
}

func TestCancellationWithoutShutdownIsAFailure(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start(core.Options{}, hourly(func(context.Context, core.Run) error { return context.Canceled }))
		at(time.Hour + time.Second)
		w.wantHistory("job", "1h0m0s/1 failed")
	})
}

func TestOnlyAttemptThatUsesTheServiceContextIsRetried(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		service, stop := context.WithCancel(t.Context())
		job := hourly(func(context.Context, core.Run) error {
			stop()
			return service.Err()
		})
		job.Timing.MaxAttempts = 1
		job.Timing.RetryFor = 30 * time.Minute
		w.runUntil(service, core.Options{}, job)
		w.wantHistory("job", "1h0m0s/1 failed")

		job.Handler = w.working(0)
		w.start(core.Options{}, job)
		at(time.Hour + 30*time.Minute)
		if runs := w.ran(); len(runs) != 1 || runs[0].Retry != 1 {
			t.Errorf("ran %+v, want one retry", runs)
		}
	})
}

// TestShutdownWithoutGrace checks how long a running handler delays a shutdown.
func TestShutdownWithoutGrace(t *testing.T) {
	for name, c := range map[string]struct {
		claimOnly  *model.ClaimOnly
		mode       *supervision.Mode
		grace      time.Duration
		attempts   int
		left       time.Duration // the work that remains at the shutdown
		wantTook   time.Duration
		wantResult error
	}{
		"restartable":           {attempts: 3, left: time.Second, wantResult: core.ErrStopped},
		"one attempt, short":    {attempts: 1, left: 2 * time.Second, wantTook: 2 * time.Second},
		"one attempt, long":     {attempts: 1, left: time.Minute, wantTook: 3 * time.Second, wantResult: core.ErrStopped},
		"one attempt, Grace 1s": {attempts: 1, left: time.Minute, grace: time.Second, wantTook: time.Second, wantResult: core.ErrStopped},
		"claim-only, short":     {claimOnly: &model.ClaimOnly{}, left: time.Second, wantTook: time.Second},
		"claim-only, long":      {claimOnly: &model.ClaimOnly{}, left: time.Minute, wantTook: 3 * time.Second, wantResult: core.ErrStopped},
		"anarchon cron":         {mode: &supervision.Mode{}, attempts: 1, left: time.Second, wantResult: core.ErrStopped},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{ClaimOnly: c.claimOnly})
				w.mode = c.mode
				job := hourly(w.working(time.Minute + c.left))
				job.Timing.MaxAttempts = c.attempts
				in := w.start(core.Options{Grace: c.grace}, job)

				at(time.Hour + time.Minute)
				stopped := time.Now()
				in.stop()
				ok(t, <-in.err)

				if took := time.Since(stopped).Round(100 * time.Millisecond); took != c.wantTook {
					t.Errorf("the shutdown took %v, want %v", took, c.wantTook)
				}
				if got := w.ran()[0].cause; !errors.Is(got, c.wantResult) {
					t.Errorf("the handler returned %v, want %v", got, c.wantResult)
				}
			})
		})
	}
}

func TestOlderRunFinishesWhileTheNewestIsHandedOver(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(w.working(time.Hour + time.Minute))
		job.Timing.Overlap = core.OverlapAllow
		in := w.start(core.Options{}, job)

		at(2*time.Hour + 58*time.Second)
		in.stop()
		time.Sleep(time.Second)
		w.wantHistory("job", "1h0m0s/1 running, 2h0m0s/1 interrupted handed-over")

		ok(t, <-in.err)
		w.wantHistory("job", "1h0m0s/1 success, 2h0m0s/1 interrupted handed-over")
	})
}

func TestFailureOfARunThatCannotRestartIsReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		service, stop := context.WithCancel(t.Context())
		job := hourly(func(ctx context.Context, run core.Run) error {
			if run.ScheduledAt.Hour() == 2 {
				stop()
			}
			<-service.Done()
			time.Sleep(time.Millisecond)
			return errors.New("disk full")
		})
		job.Timing.Overlap = core.OverlapAllow
		w.runUntil(service, core.Options{}, job)
		w.wantHistory("job", "1h0m0s/1 failed, 2h0m0s/1 interrupted handed-over")
	})
}

// TestFailureBesideANewerRunIsReported fails a run during Grace, after a peer has started the next slot.
func TestFailureBesideANewerRunIsReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(func(_ context.Context, run core.Run) error {
			if run.ScheduledAt.Hour() != 1 {
				return nil
			}
			at(2*time.Hour + time.Minute)
			return errors.New("disk full")
		})
		job.Timing.Overlap = core.OverlapAllow
		holder := w.start(core.Options{Grace: 5 * time.Minute}, job)

		at(2*time.Hour - time.Minute)
		w.start(core.Options{}, job)
		holder.stop()
		ok(t, <-holder.err)

		at(2*time.Hour + 2*time.Minute)
		w.wantHistory("job", "1h0m0s/1 failed, 2h0m0s/1 success")
		if failures := eventsOf[core.Failed](holder); len(failures) != 1 {
			t.Errorf("Failed events = %v, want one", failures)
		}
	})
}

// TestPeerCompletesARunThatTheShutdownBroke checks that neither the time nor the type of an error during
// Grace prevents a handover.
func TestPeerCompletesARunThatTheShutdownBroke(t *testing.T) {
	for name, c := range map[string]struct {
		after time.Duration // from the start of the shutdown to the error
		err   error
	}{
		"a child process exits slowly":    {5 * time.Second, errors.New("signal: terminated")},
		"the service closes its pool":     {10 * time.Second, sql.ErrConnDone},
		"a client hides the cancellation": {time.Millisecond, errors.New("rpc error: code = Canceled")},
	} {
		for _, overlap := range []store.Overlap{core.OverlapSkip, core.OverlapAllow} {
			t.Run(fmt.Sprint(name, ", ", overlap), func(t *testing.T) {
				inWorld(t, func(t *testing.T, w *world) {
					const shutdown = time.Hour + time.Minute
					job := hourly(func(_ context.Context, run core.Run) error {
						if run.Attempt > 1 {
							return nil
						}
						at(shutdown + c.after)
						return c.err
					})
					job.Timing.Overlap = overlap
					holder := w.start(core.Options{Grace: 25 * time.Second}, job)

					at(shutdown)
					w.start(core.Options{}, job)
					holder.stop()

					at(shutdown + time.Minute)
					w.wantHistory("job", "1h0m0s/1 interrupted handed-over, 1h0m0s/2 success")
				})
			})
		}
	}
}
