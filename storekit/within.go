package storekit

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// What a backend, a driver or go-plugin does may panic, or never return.

// sheltered calls f, and makes an error of its panic.
func sheltered(what string, f func()) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%s panicked: %v\n%s", what, v, debug.Stack())
		}
	}()
	f()
	return nil
}

// within returns what f does, or its panic as an error, or the cause of ctx if that is over
// first; f then goes on by itself.
func within[T any](ctx context.Context, f func() (T, error)) (none T, _ error) {
	done := make(chan store.Result[T], 1)
	go func() {
		var r store.Result[T]
		if err := sheltered("the call", func() { r.Answer, r.Err = f() }); err != nil {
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

// endsWithin reports whether f returns in time.
func endsWithin(most time.Duration, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	return closedWithin(most, done)
}

// closedWithin reports whether a channel is closed in time.
func closedWithin(most time.Duration, done <-chan struct{}) bool {
	select {
	case <-done:
		return true
	case <-time.After(most):
		return false
	}
}
