package kit

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// persisted ends the reason of a result that [Run.persists] made conclusive.
const persisted = "\nthe call kept failing when it was repeated, and the error names no timeout or overload"

// persists reports whether err is deterministic. It calls retry for about two seconds, and returns
// true if every call fails and no error, including err, names a timeout or overload. The text of err
// alone is not enough, because every store has its own words for overload.
//
// The caller must end the check if err is not nil, because a retry may have taken effect.
func (r *Run) persists(err error, retry func() error) bool {
	delay := 125 * time.Millisecond
	for err != nil && !transient.NamesOverload(err) && !isDone(r.ctx) {
		if delay > time.Second {
			return true
		}
		r.Sleep(delay)
		err = retry()
		delay *= 2
	}
	return false
}

// repeatableError is the error of a store call, with a function that sends the request again.
type repeatableError struct {
	error
	repeat func() error
}

func (e *repeatableError) Unwrap() error { return e.error }

// repeats is [Run.persists] for an error that a store call returned. A repetition that ends in
// another way, such as store.ErrInvalid, shows that err was transient.
func (r *Run) repeats(err error) bool {
	failed, ok := errors.AsType[*repeatableError](err)
	if !ok {
		return false
	}

	return r.persists(err, func() error {
		if err := failed.repeat(); transient.Is(err) {
			return err
		}
		return nil
	})
}
