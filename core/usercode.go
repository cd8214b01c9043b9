package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Stores, handlers, schedules and callbacks are user-supplied code, as are the methods of their
// errors and panic values. The functions in this file keep such code from crashing or blocking the
// scheduler.

// callGrace is how long to wait for a store call after its deadline. The store's own error is worth
// waiting for, because it may say whether the call took effect.
const callGrace = time.Second

// These errors replace a missing result of a store call. They match none of the store's error
// classes, so the outcome of the call counts as unknown.
var (
	errStorePanicked = errors.New("the store panicked")
	errStoreGoexit   = errors.New("the store called runtime.Goexit")
	errStoreHangs    = fmt.Errorf("the store did not return within %v after its context was done", callGrace)
)

// callStore calls f and passes the result to deliver exactly once, even if f panics or calls
// runtime.Goexit. If f never returns, deliver is not called.
func callStore[A any](f func() (A, error), deliver func(A, error)) {
	var ans A
	err := errStoreGoexit
	defer func() { deliver(ans, err) }()
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%w: %s", errStorePanicked, panicText(v))
		}
	}()
	a, e := f()
	if e != nil {
		e = classify(e) // calls the error's methods, so it needs the same protection as f
	}
	ans, err = a, e
}

// awaitStoreCall is the synchronous form of callStore. It returns at most callGrace after ctx is
// done, even if the store hangs.
func awaitStoreCall[A any](ctx context.Context, f func() (A, error)) (A, error) {
	var ans A
	var err error
	returned := make(chan struct{})
	go callStore(f, func(a A, e error) {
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
	case <-time.After(callGrace):
		var none A
		return none, fmt.Errorf("%w: %w", ctx.Err(), errStoreHangs)
	}
}

// safeCall calls f and returns the text of its panic value, or "" if f did not panic.
func safeCall(f func()) (panicked string) {
	defer func() {
		if v := recover(); v != nil {
			panicked = panicText(v)
		}
	}()
	f()
	return ""
}

// panicText formats a panic value. The value's methods may panic too, and package fmt does not
// recover from a nested panic.
func panicText(v any) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("%T", v)
		}
	}()
	return fmt.Sprint(v)
}

// storeError is a snapshot of an error that the store returned. As with handlerError, the error's
// methods must not be called on the goroutine that renews leases.
type storeError struct {
	err   error
	text  string
	class error // store.ErrInvalid, ErrNotApplied or ErrUnknown
}

func (e *storeError) Error() string { return e.text }

// Unwrap lets an OnEvent callback match the store's own errors.
func (e *storeError) Unwrap() error { return e.err }

func (e *storeError) invalid() bool { return e.class == store.ErrInvalid }
func (e *storeError) unknown() bool { return e.class == store.ErrUnknown }

// classify returns a snapshot of err with its class. It returns an existing snapshot unchanged.
func classify(err error) *storeError {
	if e, ok := err.(*storeError); ok && e != nil {
		return e
	}
	class := store.ErrNotApplied
	switch {
	case store.IsUnknown(err):
		class = store.ErrUnknown
	case errors.Is(err, store.ErrInvalid):
		class = store.ErrInvalid
	}
	return &storeError{err: err, text: err.Error(), class: class}
}
