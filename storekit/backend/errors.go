package backend

import (
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// Errors makes the errors of one backend. Each has a class of package store, and says what
// was being done and, where that is known, what to do about it.
//
//	var errs = backend.Errors{Backend: "mysql", Sure: undone, Hint: remedy}
//	…
//	return errs.Call("claim", err)
type Errors struct {
	Backend string // its name, which the texts begin with
	// Sure reports whether an error of the driver proves that the call left no trace: it was
	// not sent, or the server refused it or undid it. Nil: only [NotSent] tells.
	Sure func(error) bool
	// Hint says what an error means for whoever runs the service, and what to do. For
	// those that it returns "" for, [Hint] is asked. May be nil.
	Hint func(error) string
}

// NotApplied is for what surely left no trace: [store.ErrNotApplied]. An error that has a
// class stays as it is.
func (e Errors) NotApplied(doing string, err error) error {
	return e.as(store.ErrNotApplied, doing, err)
}

// Unknown is for what was sent and may have been done: [store.ErrUnknown]. An error that
// has a class stays as it is.
func (e Errors) Unknown(doing string, err error) error {
	return e.as(store.ErrUnknown, doing, err)
}

// Connect is [Errors.NotApplied] for a first connection, with [ConnectHint]. If the peer
// closed the connection ([ConnectionClosed]), the error also matches [store.ErrAway].
func (e Errors) Connect(doing string, err error, secure bool) error {
	class := store.ErrNotApplied
	if ConnectionClosed(err) {
		class = store.ErrAway
	}
	return e.with(class, doing, err, func(err error) string { return ConnectHint(err, secure) })
}

// Call is for a call that changes something: [Errors.NotApplied] if it is sure, else
// [Errors.Unknown].
func (e Errors) Call(doing string, err error) error {
	if NotSent(err) || e.Sure != nil && e.Sure(err) {
		return e.NotApplied(doing, err)
	}
	return e.Unknown(doing, err)
}

func (e Errors) as(class error, doing string, err error) error {
	return e.with(class, doing, err, Hint)
}

func (e Errors) with(class error, doing string, err error, hintOf func(error) string) error {
	if err == nil || Classed(err) {
		return err
	}
	hint := ""
	if e.Hint != nil {
		hint = e.Hint(err)
	}
	if hint == "" {
		hint = hintOf(err)
	}
	if hint != "" {
		hint = ": " + hint
	}
	return fmt.Errorf("%w: %s: %s: %w%s", class, e.Backend, doing, err, hint)
}

// Classed reports whether an error has a class of package store.
func Classed(err error) bool {
	return errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrUnknown)
}

// Invalid is for a configuration that can't do: it says which option has which value, and
// what it must be. The class is [store.ErrInvalid].
func Invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", store.ErrInvalid, fmt.Sprintf(format, args...))
}
