package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// stepFunc is a Store whose steps a test implements.
type stepFunc struct {
	*memory
	step func(ctx context.Context, lock []string, read []Range, decide Decide) error
}

func (s stepFunc) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	return s.step(ctx, lock, read, decide)
}

// withSteps runs test in a bubble. step replaces the nth call of Step, from 1, which apply performs.
func withSteps(t *testing.T, step func(ctx context.Context, n int, apply func() error) error, test func(t *testing.T, m *memory, b *backend)) {
	synctest.Test(t, func(t *testing.T) {
		m, n := newMemory(noon), 0
		b := open(t, m, "n")
		b.store = stepFunc{m, func(ctx context.Context, lock []string, read []Range, decide Decide) error {
			m.mu.Lock()
			n++
			n := n
			m.mu.Unlock()
			return step(ctx, n, func() error { return m.Step(ctx, lock, read, decide) })
		}}
		test(t, m, b)
	})
}

func wantGrants(t *testing.T, b *backend, jobs ...string) {
	t.Helper()
	claims := mapSlice(jobs, func(job string) store.ClaimRequest { return newClaim(job, noon) })
	for i, r := range b.ClaimBatch(t.Context(), claims) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Errorf("job %s: got %+v; want a grant", jobs[i], r)
		}
	}
}

func TestSingleJobWaitsForItsLock(t *testing.T) {
	var stepCtx context.Context
	withSteps(t, func(ctx context.Context, n int, apply func() error) error {
		time.Sleep(time.Minute)
		stepCtx = ctx
		if ctx.Err() != nil {
			panic("the step was cancelled while it waited")
		} else if n == 1 {
			return ErrHeld // the server's own timeout
		}
		return apply()
	}, func(t *testing.T, _ *memory, b *backend) {
		wantGrants(t, b, "j")
		if stepCtx.Err() == nil {
			t.Error("the context of the step outlives it")
		}
	})
}

func TestBatchRetriesShortLockTimeoutWithoutSplitting(t *testing.T) {
	withSteps(t, func(_ context.Context, n int, apply func() error) error {
		if n == 1 {
			return ErrHeld
		}
		return apply()
	}, func(t *testing.T, m *memory, b *backend) {
		wantGrants(t, b, "a", "b")
		if len(m.lock) != 4 {
			t.Errorf("the last step locked %q; want both jobs and their ids", m.lock)
		}
	})
}

// A step that gets its locks just after its cancellation must not decide, because its commit would
// fail with an unknown outcome.
func TestCancelledStepDoesNotDecide(t *testing.T) {
	var m *memory
	withSteps(t, func(ctx context.Context, n int, apply func() error) error {
		if n == 1 {
			<-ctx.Done()
			m.after = func(func()) error { return ctx.Err() }
			defer func() { m.after = nil }()
		}
		return apply()
	}, func(t *testing.T, records *memory, b *backend) {
		m = records
		wantGrants(t, b, "a", "b")
	})
}

// A driver may roll a transaction back and run it again within one Step.
func TestStoreMayDecideTwice(t *testing.T) {
	var m *memory
	withSteps(t, func(_ context.Context, n int, apply func() error) error {
		if n > 1 {
			return errInjected
		}
		m.after = func(func()) error {
			m.after = nil
			return ErrAgain
		}
		_ = apply()
		return apply()
	}, func(t *testing.T, records *memory, b *backend) {
		m = records
		wantGrants(t, b, "j")
	})
}

func TestRollbackAtDeadlineIsNotApplied(t *testing.T) {
	for _, rollback := range []error{ErrAgain, ErrHeld} {
		m := newMemory(noon)
		b := open(t, m, "n")
		ctx, cancel := context.WithCancel(t.Context())
		m.after = func(func()) error {
			cancel()
			return rollback
		}
		if _, err := b.Claim(ctx, newClaim("j", noon)); !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("got %v; want ErrNotApplied", err)
		}
	}
}

func TestStepMustDecide(t *testing.T) {
	withSteps(t, func(context.Context, int, func() error) error { return nil }, func(t *testing.T, _ *memory, b *backend) {
		if _, err := b.Claim(t.Context(), newClaim("j", noon)); err == nil || !strings.Contains(err.Error(), "must call decide") {
			t.Errorf("got %v; want an error that names the store's mistake", err)
		}
	})
}

func TestStepLocksLimitedJobs(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	var beats []store.HeartbeatRequest
	for n := range maxStepJobs + 2 {
		beats = append(beats, store.HeartbeatRequest{Job: fmt.Sprint(n)})
	}

	b.HeartbeatBatch(t.Context(), slices.Insert(beats, maxStepJobs, beats[0]))
	if len(m.lock) != 2 {
		t.Errorf("the last step locked %d jobs; want the 2 that the first had no room for", len(m.lock))
	}
}

// Inserts lock rows, so two steps that write in different orders could deadlock.
func TestControlRecordsAreWrittenInOrder(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	b.store = stepFunc{m, func(_ context.Context, _ []string, _ []Range, decide Decide) error {
		write, err := decide(nil, noon)
		if len(write) != 2 || write[0].Key > write[1].Key {
			t.Errorf("the step writes %q", write)
		}
		return err
	}}
	mustPutControl(t, b, store.ControlRecord{Key: "b", Value: "1"}, store.ControlRecord{Key: "a", Value: "1"})
}

func TestNotAppliedKeepsClassifiedErrors(t *testing.T) {
	for _, err := range []error{store.ErrNotApplied, store.ErrInvalid} {
		if got := notApplied(err); got != err {
			t.Errorf("%v became %v", err, got)
		}
	}
}

func TestRunParallelOverlapsCallsAndKeepsClasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		errs := []error{store.ErrNotApplied, errors.New(store.ErrNotApplied.Error())}
		err := runParallel(2, 2, func(i int) error {
			time.Sleep(time.Second)
			return errs[i]
		})
		if took := time.Since(start); took != time.Second || !errors.Is(err, errs[1]) {
			t.Errorf("got %v after %v; want both errors after a second", err, took)
		}
	})
}
