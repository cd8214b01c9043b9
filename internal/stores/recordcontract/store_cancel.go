package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// testCancellation cancels small steps at several points of their write, and then steps of the
// maximum size, which a store might split into several transactions. Each step writes a new
// generation: records that all hold the step's number n, so that a partial write can be counted.
func (t storeTester) testCancellation() {
	const steps = 5
	start := time.Now()
	t.write(t.generation(0, minGeneration)...)
	stepTime := min(time.Since(start), time.Second)

	for n := 1; n <= steps; n++ {
		t.wantAllOrNone(n, minGeneration, cancelAfter(stepTime*time.Duration(n-1)/steps))
	}

	// Measure a large step, and cancel further ones at a percentage of its uses of the context, and of
	// its duration. The uses do not depend on scheduling. The duration covers a store that derives its
	// own context, and so uses the caller's context only once.
	n := steps + 1
	meter := &writeMeter{Store: t.store}
	metered := storeTester{tester: t.tester, store: meter}
	metered.write(t.generation(n, maxStepWrite)...)

	for _, percent := range []int64{50, 90} {
		t.wantAllOrNone(n+1, maxStepWrite, cancelAtUse(max(1, meter.uses*percent/100)))
		t.wantAllOrNone(n+2, maxStepWrite, cancelAfter(meter.took*time.Duration(percent)/100))
		n += 2
	}
}

// cancellation is a point in a step's write at which the context is cancelled.
type cancellation struct {
	when string                 // for the failure's text
	arm  func(*countingContext) // called in decide
}

func cancelAfter(delay time.Duration) cancellation {
	return cancellation{when: fmt.Sprintf("%v later", delay), arm: func(ctx *countingContext) { time.AfterFunc(delay, ctx.cancel) }}
}

func cancelAtUse(n int64) cancellation {
	when := fmt.Sprintf("at the store's call number %d of Done or Err after that", n)
	return cancellation{when: when, arm: func(ctx *countingContext) { ctx.cancelAt.Store(ctx.uses.Load() + n) }}
}

// countingContext counts the calls of Done and Err, which most drivers make for every statement.
type countingContext struct {
	context.Context
	cancel   context.CancelFunc
	uses     atomic.Int64
	cancelAt atomic.Int64 // the use that cancels the context; 0 means none
}

func newCountingContext(parent context.Context) *countingContext {
	ctx, cancel := context.WithCancel(parent)
	return &countingContext{Context: ctx, cancel: cancel}
}

func (c *countingContext) Done() <-chan struct{} {
	c.use()
	return c.Context.Done()
}

func (c *countingContext) Err() error {
	c.use()
	return c.Context.Err()
}

func (c *countingContext) use() {
	if c.uses.Add(1) == c.cancelAt.Load() {
		c.cancel()
	}
}

// writeMeter is a Store that measures its last step, from the call of decide until Step returns.
type writeMeter struct {
	Store
	took time.Duration
	uses int64 // of the context
}

func (m *writeMeter) Step(parent context.Context, lock []string, read []Range, decide Decide) error {
	ctx := newCountingContext(parent)
	defer ctx.cancel()

	start := time.Now()
	err := m.Store.Step(ctx, lock, read, func(found []Record, now int64) ([]Record, error) {
		start = time.Now()
		ctx.uses.Store(0)
		return decide(found, now)
	})

	m.took = time.Since(start)
	m.uses = ctx.uses.Load()
	return err
}

// wantAllOrNone cancels a step that writes generation n, and compares its result with the records.
func (t storeTester) wantAllOrNone(n, size int, at cancellation) {
	lock := []string{t.key("k0")}
	write := t.generation(n, size)
	c := call{method: "Store.Step", input: fmt.Sprintf("decide returns %d records, and the context is cancelled %s", size, at.when)}

	err := t.invoke(c, func(parent context.Context) error {
		ctx := newCountingContext(parent)
		defer ctx.cancel()
		return t.store.Step(ctx, lock, nil, func([]Record, int64) ([]Record, error) {
			at.arm(ctx)
			return write, nil
		})
	})

	found, _ := t.readInStep(lock, t.everything()) // the lock waits for a commit that is still in flight
	written := 0
	for _, r := range found {
		if numberIn([]Record{r}, r.Key) == n {
			written++
		}
	}

	got := fmt.Sprintf("%d records were written, and Step returned %s", written, describeError(err))
	switch {
	case err == nil && written < size:
		t.fail(c, "all records are written if Step returns nil", got)
	case written > 0 && written < size:
		t.fail(c, "all records are written, or none", got)
	case written > 0 && (errors.Is(err, ErrRetry) || errors.Is(err, store.ErrNotApplied)):
		t.fail(c, "no store.ErrNotApplied, record.ErrAgain or record.ErrHeld after a write", got)
	}
}
