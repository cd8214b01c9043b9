package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	attemptTimeout = 10 * time.Second // see Attempt

	// A lock counts as abandoned when the store has responded to maxLockPolls reads while a step
	// waited for the lock. A slow machine delays those reads too, so it extends the wait.
	lockPollInterval = 100 * time.Millisecond
	maxLockPolls     = 300 // at least the default lease, for which the contract lets a lock outlive its holder

	maxStepUses = 200 // bounds the test for a store that polls its context in a loop
)

// Attempt calls do, which a correct backend need not support. It returns an error if do fails,
// panics or takes longer than attemptTimeout. In the last case do may still be running.
func Attempt(ctx context.Context, do func(context.Context) error) error {
	return attemptWithin(ctx, attemptTimeout, do)
}

func attemptWithin(ctx context.Context, timeout time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	returned := make(chan error, 1)
	go func() {
		defer func() {
			if p := recover(); p != nil {
				returned <- fmt.Errorf("panic: %v", p)
			}
		}()
		returned <- do(ctx)
	}()

	select {
	case err := <-returned:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// openSecond returns a second client of first's store, or nil unless both clients can then take
// lock. The contract does not require a second client in one process.
func openSecond(ctx context.Context, first Store, open func(context.Context) (Store, error), lock []string) Store {
	var second Store
	err := Attempt(ctx, func(ctx context.Context) (err error) {
		second, err = open(ctx)
		return err
	})
	if err != nil || !canLock(ctx, second, lock) || !canLock(ctx, first, lock) {
		return nil
	}
	return second
}

// canLock reports whether a step succeeds. It repeats the step for as long as s requests a retry.
func canLock(ctx context.Context, s Store, lock []string) bool {
	err := attemptWithin(ctx, callTimeout, func(ctx context.Context) error {
		for {
			if err := s.Step(ctx, lock, nil, writeNothing); !errors.Is(err, ErrRetry) || ctx.Err() != nil {
				return err
			}
			time.Sleep(rand.N(10 * time.Millisecond))
		}
	})
	return err == nil
}

const unlockRule = "a cancelled step releases its locks"

func writeNothing([]Record, int64) ([]Record, error) { return nil, nil }

// testUnlock cancels a step at each use of its context, which is a call of Done or Err, because a timer
// rarely hits the moment between a commit and an unlock. The client waiter then takes the lock.
//
// A store that derives its own context hides those uses, so the test can cancel its steps only at
// the start and in decide.
func (t storeTester) testUnlock(waiter Store) {
	lock := []string{t.key("a")}
	other := storeTester{tester: t.tester, store: waiter}
	t.track(t.record("a", 1))

	polls := 0
	for _, write := range [][]Record{{t.record("a", 1)}, nil} {
		// The limit on polls ends the test early for a store whose abandoned locks expire slowly.
		for use := int64(0); use <= maxStepUses && polls < maxLockPolls; use++ {
			t.readInStep(lock) // replaces a connection that the last cancellation closed, so that connecting is not counted
			c, cancelled := t.cancelStep(lock, write, use)
			polls += other.wantUnlocked(c, lock)
			if !cancelled {
				break
			}
		}
	}
}

// cancelStep runs a step and cancels its context at the given use, or in decide if use is 0. It
// reports whether the step had that many uses.
func (t storeTester) cancelStep(lock []string, write []Record, use int64) (c call, cancelled bool) {
	when := fmt.Sprintf("at call %d of Done or Err", use)
	if use == 0 {
		when = "in decide"
	}
	input := fmt.Sprintf("lock %s, decide returns %s, and the context is cancelled %s",
		describeKeys(lock), describeRecords(write), when)
	c = call{method: "Store.Step", input: input}

	_ = t.invoke(c, func(parent context.Context) error { // testCancellation checks the result of a cancelled step
		ctx := newCountingContext(parent)
		defer ctx.cancel()
		ctx.cancelAt.Store(use)

		err := t.store.Step(ctx, lock, nil, func([]Record, int64) ([]Record, error) {
			if use == 0 {
				ctx.cancel()
			}
			return write, nil
		})
		cancelled = ctx.uses.Load() >= use
		return err
	})
	return c, cancelled
}

// wantUnlocked fails unless a step can take lock after the call c. It returns the number of polls
// for which the step waited.
func (t storeTester) wantUnlocked(c call, lock []string) int {
	ctx, cancel := context.WithCancel(t.ctx)
	defer cancel()

	var lastErr atomic.Pointer[error]
	locked := make(chan struct{})
	go func() {
		for ctx.Err() == nil { // retry every error, because a store may limit the wait for a lock
			err := t.store.Step(ctx, lock, nil, writeNothing)
			if err == nil {
				close(locked)
				return
			}
			lastErr.Store(&err)
			select {
			case <-ctx.Done():
			case <-time.After(lockPollInterval / 10):
			}
		}
	}()

	for polls := range maxLockPolls {
		select {
		case <-locked:
			return polls
		case <-time.After(lockPollInterval):
			t.read(keyRange(lock[0]))
		}
	}

	got := fmt.Sprintf("the lock %s was still held after %v, while the store responded to %d reads",
		describeKeys(lock), maxLockPolls*lockPollInterval, maxLockPolls)
	if err := lastErr.Load(); err != nil {
		got += "; the waiting step returned " + describeError(*err)
	}
	t.fail(c, "another step can take the lock; unlock with context.WithoutCancel, or close the connection", got)
	return maxLockPolls
}
