package hosttest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// worker claims, renews and finishes runs like a service, but with much shorter times. It covers
// every case that a store must handle: crashing during a run, handing a run over, taking one over,
// and resending unanswered requests.
type worker struct {
	name   string
	rng    *rand.Rand
	store  func() store.Store // returns the current client
	job    func() string
	lease  time.Duration
	claims int // the number of claims so far, which gives each an instance name of its own
}

const (
	workLease = 400 * time.Millisecond
	workSlots = 250 * time.Millisecond // between slots
	settleFor = 2 * time.Minute        // how long an unanswered call is retried
)

// run works until ctx is done and then completes the calls that it has started. It returns an error
// if a call never got an answer.
func (w *worker) run(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := w.tryRun(); err != nil {
			return fmt.Errorf("worker %s: %w", w.name, err)
		}
	}
	return nil
}

// tryRun claims one slot and acts on the verdict.
func (w *worker) tryRun() error {
	now := time.Now()
	req := store.ClaimRequest{
		Job: w.job(), Slot: now.Truncate(workSlots).UnixMilli(), Reason: store.ReasonScheduled,
		Lease: w.lease, MaxEarly: time.Minute, MaxLate: time.Hour, Overlap: store.OverlapSkip,
		MaxAttempts: 4, HistorySize: store.MaxHistory,
	}
	if w.rng.IntN(2) == 0 {
		req.Overlap = store.OverlapAllow
	}
	if w.rng.IntN(8) == 0 {
		req.Slot -= workSlots.Milliseconds() * int64(1+w.rng.IntN(4)) // an older slot
	}

	for {
		w.claims++
		req.ID = store.NewClaimID()
		req.Instance = fmt.Sprintf("%s.%d", w.name, w.claims)
		a, err := w.claim(req)
		if err != nil {
			return err
		}

		if a.Verdict == store.VerdictWon {
			return w.hold(req, a)
		}
		if a.Verdict != store.VerdictRunning || w.rng.IntN(3) == 0 {
			w.sleep(20 * time.Millisecond)
			return nil
		}

		time.Sleep(min(a.Left, w.lease)) // act as a standby
		req.After = a.Attempt
		req.Reason = store.ReasonTakeover
	}
}

// claim resends a claim with the same id until it gets an answer.
func (w *worker) claim(req store.ClaimRequest) (store.ClaimAnswer, error) {
	return retryUntilAnswered(w, func(ctx context.Context, s store.Store) (store.ClaimAnswer, error) {
		return s.Claim(ctx, req)
	})
}

// hold runs a granted attempt.
func (w *worker) hold(req store.ClaimRequest, a store.ClaimAnswer) error {
	beat := store.HeartbeatRequest{Job: req.Job, Slot: req.Slot, Token: a.Token, Lease: req.Lease}
	for range w.rng.IntN(8) {
		w.sleep(w.lease / 8)
		r, err := retryUntilAnswered(w, func(ctx context.Context, s store.Store) (store.HeartbeatAnswer, error) {
			return s.Heartbeat(ctx, beat)
		})
		if err != nil {
			return err
		}
		if !r.Renewed {
			break // finish anyway, as an instance that was frozen would
		}
	}

	w.sleep(w.lease / 8)
	finish := store.FinishRequest{Job: req.Job, Slot: req.Slot, Token: a.Token, ID: req.ID, Outcome: store.OutcomeSuccess}
	switch w.rng.IntN(6) {
	case 0:
		finish.Outcome = store.OutcomeFailed
		finish.Error = "it went wrong"
	case 1:
		finish.Outcome = store.OutcomeReleased
	case 2:
		return nil // simulate a crash
	}

	_, err := retryUntilAnswered(w, func(ctx context.Context, s store.Store) (store.FinishAnswer, error) {
		return s.Finish(ctx, finish)
	})
	return err
}

func (w *worker) sleep(maxDelay time.Duration) {
	time.Sleep(time.Duration(w.rng.Int64N(int64(maxDelay) + 1)))
}

// retryUntilAnswered repeats a call until it gets an answer.
func retryUntilAnswered[A any](w *worker, call func(context.Context, store.Store) (A, error)) (A, error) {
	deadline := time.Now().Add(settleFor)
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		a, err := call(ctx, w.store())
		cancel()
		if err == nil || errors.Is(err, store.ErrInvalid) {
			return a, err
		}

		if time.Now().After(deadline) {
			return a, fmt.Errorf("not settled within %v: %w", settleFor, err)
		}
		w.sleep(10 * time.Millisecond)
	}
}
