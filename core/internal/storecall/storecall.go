// Package storecall calls a store on behalf of the scheduler. Every call has exactly one result,
// even if the store hangs, panics or exits its goroutine.
//
// [Await] makes one call and waits for it. A [Queue] makes many calls without blocking, in batches
// if the store supports them.
package storecall

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/usercode"
)

// Grace is how long to wait for a store call after its deadline. The store's own error is worth
// waiting for, because it may say whether the call took effect.
const Grace = time.Second

// These errors replace a missing result of a store call. They match none of the store's error
// classes, so the outcome of the call counts as unknown.
var (
	// ErrPanicked is wrapped by the error of a call that panicked.
	ErrPanicked = errors.New("the store panicked")
	errGoexit   = errors.New("the store called runtime.Goexit")
	errHangs    = fmt.Errorf("the store did not return within %v after its context was done", Grace)
)

// protect calls f and passes the result to deliver exactly once, even if f panics or calls
// runtime.Goexit. If f never returns, deliver is not called.
func protect[A any](f func() (A, error), deliver func(A, error)) {
	var ans A
	err := errGoexit // remains if f neither returns nor panics
	defer func() { deliver(ans, err) }()
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%w: %s", ErrPanicked, usercode.PanicText(v))
		}
	}()

	a, e := f()
	if e != nil {
		e = usercode.Classify(e) // calls the error's methods, so it needs the same protection as f
	}
	ans, err = a, e
}

// Await calls f, which calls the store, and returns the result. It returns at most [Grace] after ctx
// is done, even if the store hangs.
func Await[A any](ctx context.Context, f func() (A, error)) (A, error) {
	var ans A
	var err error
	returned := make(chan struct{})
	go protect(f, func(a A, e error) {
		ans, err = a, e
		close(returned)
	})

	select {
	case <-returned:
		return ans, err
	case <-ctx.Done():
	}

	select {
	case <-returned:
		return ans, err
	case <-time.After(Grace):
		var zero A
		return zero, fmt.Errorf("%w: %w", ctx.Err(), errHangs)
	}
}
