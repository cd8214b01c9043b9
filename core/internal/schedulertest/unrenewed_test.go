package schedulertest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// startWithLostGrant starts two instances of a daily job with one attempt. The first wins retriedSlot, and
// gets no response to its claims for the given time. It returns the other instance, which sees no failure.
func startWithLostGrant(t *testing.T, length time.Duration) (w *world, standby *instance) {
	w = newWorld(t, model.Options{})
	job := w.retriedJob(succeed)
	job.Timing.MaxAttempts = 1
	job.Timing.Jitter = core.Disabled

	w.intercept = func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		answer, err := do(ctx)
		if _, isClaim := request.(store.ClaimRequest); isClaim && since(time.Now()) < retriedSlot+length {
			<-ctx.Done()
			return nil, fmt.Errorf("the response was lost: %w", store.ErrUnknown)
		}
		return answer, err
	}
	w.start(core.Options{}, job)

	w.intercept = nil
	job.Timing.Jitter = 2 * time.Second
	return w, w.start(core.Options{}, job)
}

func TestSlotRunsAfterItsResponsesWereLost(t *testing.T) {
	for _, length := range []time.Duration{50 * time.Second, 2 * time.Minute, 4 * time.Minute} {
		t.Run(length.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, standby := startWithLostGrant(t, length)

				at(retriedSlot + 10*time.Minute)
				w.wantRuns(1, 0)
				if skips := eventsOf[core.Skipped](standby); len(skips) > 0 {
					t.Errorf("the standby reported %+v, want nothing", skips)
				}
			})
		})
	}
}

// An operator need not wait for the winner, whose handler must then not start.
func TestOperatorEndsTheWaitForALostGrant(t *testing.T) {
	for name, test := range map[string]struct {
		act        func(t *testing.T, w *world, standby *instance)
		manualRuns int
	}{
		"Stop":    {func(t *testing.T, _ *world, in *instance) { ok(t, in.Stop(t.Context(), "job", kim)) }, 0},
		"RunNow":  {func(t *testing.T, _ *world, in *instance) { ok(t, in.RunNow(t.Context(), "job", 0, kim)) }, 1},
		"trigger": {func(_ *testing.T, w *world, _ *instance) { w.submit(0) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, standby := startWithLostGrant(t, 2*time.Minute)

				at(retriedSlot + time.Minute)
				test.act(t, w, standby)

				time.Sleep(20 * time.Second) // two sweeps
				w.wantRuns(0, test.manualRuns)

				at(retriedSlot + 10*time.Minute)
				w.wantRuns(0, test.manualRuns)
			})
		})
	}
}

func TestCrashIsReportedInTime(t *testing.T) {
	for name, test := range map[string]struct {
		crashAfter time.Duration
		want       time.Duration // after the slot; the report may follow up to two heartbeats later
	}{
		"before the first heartbeat": {crashAfter: time.Second, want: 30*time.Second + 4*time.Minute},
		"after the first heartbeat":  {crashAfter: 6 * time.Second, want: 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				job := w.retriedJob(func(ctx context.Context, _ core.Run) error {
					<-ctx.Done()
					return ctx.Err()
				})
				job.Timing.MaxAttempts = 1
				job.Timing.Jitter = core.Disabled
				holder := w.start(core.Options{}, job)

				job.Timing.Jitter = 2 * time.Second
				standby := w.start(core.Options{}, job)
				isReported := func() bool {
					return slices.ContainsFunc(eventsOf[core.Skipped](standby), func(s core.Skipped) bool {
						return s.Reason == core.SkipExhausted
					})
				}

				at(retriedSlot + test.crashAfter)
				holder.kill()

				at(retriedSlot + test.want - time.Second)
				if isReported() {
					t.Errorf("the crash was reported earlier than %v after the slot", test.want)
				}

				at(retriedSlot + test.want + 10*time.Second)
				if !isReported() {
					t.Errorf("the crash was not reported within 10 s of %v after the slot", test.want)
				}
			})
		})
	}
}
