package core

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Stores, handlers, schedules, callbacks and the errors and panics of them all are foreign
// code. What is here keeps it from taking the host down, or from holding it up.

// overdue is how long after its deadline a call to the store is still waited for: a store
// that ends in time knows better than we do what became of the call.
const overdue = time.Second

// Errors in the place of a store's answer. They are of no class, and so unknown.
var (
	errStorePanicked = errors.New("the store panicked")
	errStoreLeft     = errors.New("the store ended its goroutine")
	errStoreHangs    = fmt.Errorf("the store did not return within %v after its context was done", overdue)
)

// answerOf calls a verb of the store and gives its answer, exactly once: also if the verb
// panics or ends the goroutine. One that never returns gives none.
func answerOf[A any](verb func() (A, error), give func(A, error)) {
	var ans A
	err := errStoreLeft
	defer func() { give(ans, err) }()
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("%w: %s", errStorePanicked, textOf(v))
		}
	}()
	a, e := verb()
	if e != nil {
		e = classify(e) // runs the store's code, as the call did
	}
	ans, err = a, e
}

// await is answerOf for a caller who waits. It returns at the latest overdue after ctx is
// done, whatever the store does.
func await[A any](ctx context.Context, verb func() (A, error)) (A, error) {
	var ans A
	var err error
	returned := make(chan struct{})
	go answerOf(verb, func(a A, e error) {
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
	case <-time.After(overdue):
		var none A
		return none, fmt.Errorf("%w: %w", ctx.Err(), errStoreHangs)
	}
}

// guarded calls f and returns what it panicked with as text, "" if it did not.
func guarded(f func()) (panicked string) {
	defer func() {
		if v := recover(); v != nil {
			panicked = textOf(v)
		}
	}()
	f()
	return ""
}

// textOf returns what a panic was called with as text. Its own methods may panic again,
// which package fmt lets through at the second time.
func textOf(v any) (text string) {
	defer func() {
		if recover() != nil {
			text = fmt.Sprintf("%T", v)
		}
	}()
	return fmt.Sprint(v)
}

// storeError is what a store returned in the place of an answer, with everything asked
// of it that its own code answers: as with a handler's error, none of its methods may be
// called where leases are renewed.
type storeError struct {
	err   error
	text  string
	class error // store.ErrInvalid, ErrNotApplied or ErrUnknown
}

func (e *storeError) Error() string { return e.text }

// Unwrap lets a callback look for the store's own errors.
func (e *storeError) Unwrap() error { return e.err }

func (e *storeError) invalid() bool { return e.class == store.ErrInvalid }
func (e *storeError) unknown() bool { return e.class == store.ErrUnknown }

// classify asks an error for its class, once.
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
