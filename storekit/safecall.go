package storekit

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The helpers in this file call code that may panic or never return: backends, drivers and
// go-plugin.

// safeCall calls f and returns its panic, if any, as an error.
func safeCall(what string, f func()) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%s panicked: %v\n%s", what, v, debug.Stack())
		}
	}()
	f()
	return nil
}

// callWithContext runs f on a new goroutine and returns its result, or its panic as an error. If
// ctx ends first, it returns the context's cause and f keeps running.
func callWithContext[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	done := make(chan store.Result[T], 1)
	go func() {
		var r store.Result[T]
		if err := safeCall("the call", func() { r.Answer, r.Err = f() }); err != nil {
			r.Err = err
		}
		done <- r
	}()
	select {
	case r := <-done:
		return r.Answer, r.Err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

// endsWithin runs f on a new goroutine and reports whether it returns within timeout.
func endsWithin(timeout time.Duration, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return closedWithin(timeout, done)
}

// closedWithin reports whether done is closed within timeout.
func closedWithin(timeout time.Duration, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(timeout):
		return false
	}
}
