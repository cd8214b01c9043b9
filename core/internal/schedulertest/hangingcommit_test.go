package schedulertest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// hangingCommit lets the commit of one claim hang. The claim is decided at the time of its arrival, but
// reads show it only when the commit ends. Until then, the claim and all later claims get no response.
type hangingCommit struct {
	mu        sync.Mutex
	length    time.Duration // of the next claim's commit; 0 if it does not hang
	committed chan struct{} // closed when the commit has ended; nil before it has begun
	decidedAt time.Time     // replaces the store's clock while the claim is applied
}

// newHangingWorld returns a world with control records, whose store has such a commit.
func newHangingWorld(t *testing.T) (*world, *hangingCommit) {
	h := &hangingCommit{}
	w := newWorld(t, model.Options{Now: h.now})
	w.intercept = h.intercept
	return w, h
}

func (h *hangingCommit) hangNextClaim(length time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.length = length
}

func (h *hangingCommit) setClock(t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.decidedAt = t
}

func (h *hangingCommit) now() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.decidedAt.IsZero() {
		return time.Now()
	}
	return h.decidedAt
}

func (h *hangingCommit) intercept(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
	if _, isClaim := request.(store.ClaimRequest); !isClaim {
		return do(ctx)
	}

	h.mu.Lock()
	if h.length > 0 && h.committed == nil {
		h.committed = make(chan struct{})
		go h.commitLater(time.Now(), do)
	}
	committed := h.committed
	h.mu.Unlock()

	if committed != nil {
		select {
		case <-committed:
		case <-ctx.Done():
			return nil, fmt.Errorf("the commit hangs: %w", store.ErrUnknown)
		}
	}
	return do(ctx)
}

func (h *hangingCommit) commitLater(arrival time.Time, apply func(context.Context) (any, error)) {
	defer close(h.committed)
	time.Sleep(h.length)

	h.setClock(arrival)
	apply(context.Background())
	h.setClock(time.Time{})
}

// forEachHang runs test for commits that end before and after MaxLate and CatchUp, with one and three instances.
func forEachHang(t *testing.T, test func(t *testing.T, instances int, length time.Duration)) {
	for _, instances := range []int{1, 3} {
		for _, seconds := range []time.Duration{45, 65, 100, 130, 280, 480} {
			t.Run(fmt.Sprintf("%d instances, %d s", instances, seconds), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { test(t, instances, seconds*time.Second) })
			})
		}
	}
}

// startDaily starts instances with a job that has one attempt, in the minute before retriedSlot.
func (w *world) startDaily(instances int, h core.Handler) (all []*instance) {
	job := w.retriedJob(h)
	job.Timing.MaxAttempts = 1
	for range instances {
		all = append(all, w.start(core.Options{}, job))
		time.Sleep(3700 * time.Millisecond) // so that the instances do not sweep together
	}
	return all
}

func succeed(context.Context, core.Run) error { return nil }

func TestSlotRunsAfterItsCommitHung(t *testing.T) {
	forEachHang(t, func(t *testing.T, instances int, length time.Duration) {
		w, commit := newHangingWorld(t)
		w.startDaily(instances, succeed)
		commit.hangNextClaim(length)

		at(retriedSlot + 10*time.Minute)
		w.wantRuns(1, 0)
	})
}

func TestRetryRunsAfterItsCommitHung(t *testing.T) {
	forEachHang(t, func(t *testing.T, instances int, length time.Duration) {
		w, commit := newHangingWorld(t)
		w.startDaily(instances, func(_ context.Context, run core.Run) error {
			if run.Retry == 0 {
				return errRelayDown
			}
			return nil
		})

		at(afterFailure)
		commit.hangNextClaim(length)

		at(retriedSlot + 15*time.Minute)
		w.wantRuns(2, 0)
	})
}

func TestTriggeredRunStartsAfterItsCommitHung(t *testing.T) {
	forEachHang(t, func(t *testing.T, instances int, length time.Duration) {
		w, commit := newHangingWorld(t)
		w.startDaily(instances, succeed)

		at(retriedSlot + time.Minute)
		commit.hangNextClaim(length)
		w.submit(0)

		at(retriedSlot + 15*time.Minute)
		w.wantRuns(1, 1)
	})
}

// Only the caller's instance sends a claim for RunNow, so any other instance would see no outage, and
// could take the grant for a crash before the caller's instance has collected it.
func TestRunNowOnALoneInstanceStartsAfterItsCommitHung(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, commit := newHangingWorld(t)
		in := w.startDaily(1, succeed)[0]

		at(retriedSlot + time.Minute)
		commit.hangNextClaim(2 * time.Minute)
		wantError(t, in.RunNow(t.Context(), "job", 0, core.By{Who: "kim"}), store.ErrUnknown)

		at(retriedSlot + 15*time.Minute)
		w.wantRuns(1, 1)
	})
}
