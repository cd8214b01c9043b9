// Package usercode keeps user-supplied code from crashing the scheduler. Stores, handlers, schedules
// and callbacks are user-supplied code, as are the methods of their errors and panic values.
package usercode

import (
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// Call calls f and returns the text of its panic value, or "" if f did not panic.
func Call(f func()) (panicked string) {
	defer func() {
		if v := recover(); v != nil {
			panicked = PanicText(v)
		}
	}()
	f()
	return ""
}

// PanicText formats a panic value. The value's methods may panic too, and package fmt does not
// recover from a nested panic.
func PanicText(v any) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("%T", v)
		}
	}()
	return fmt.Sprint(v)
}

// StoreError is a snapshot of an error that the store returned. The error's own methods may block or
// panic, so they must not be called on the goroutine that renews leases.
type StoreError struct {
	err   error
	text  string
	class error // store.ErrInvalid, ErrNotApplied or ErrUnknown
}

// Error returns the text that the error had when the snapshot was taken.
func (e *StoreError) Error() string { return e.text }

// Unwrap lets an OnEvent callback match the store's own errors.
func (e *StoreError) Unwrap() error { return e.err }

// Invalid reports whether the store rejected the request, so that a resend would fail too.
func (e *StoreError) Invalid() bool { return e.class == store.ErrInvalid }

// Unknown reports whether the call may have taken effect.
func (e *StoreError) Unknown() bool { return e.class == store.ErrUnknown }

// Classify returns a snapshot of err with its class. It returns an existing snapshot unchanged.
func Classify(err error) *StoreError {
	if e, ok := err.(*StoreError); ok && e != nil {
		return e
	}

	class := store.ErrNotApplied
	switch {
	case store.IsUnknown(err):
		class = store.ErrUnknown
	case errors.Is(err, store.ErrInvalid):
		class = store.ErrInvalid
	}
	return &StoreError{err: err, text: err.Error(), class: class}
}
