package operator

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Operator changes jobs on behalf of a person. The scheduler, the command and the status page all
// use it.
//
// An error that matches [store.ErrInvalid] or [store.ErrNotApplied] means that the operation had no
// effect. After any other error, repeating the call is safe.
type Operator struct {
	Store    store.Store
	Who, Why string

	// NamespaceChanged, if not nil, is called after each update of the namespace record, before any
	// waiting. An instance uses it to read the record without waiting for its next sweep.
	NamespaceChanged func()
	// OnWait, if not nil, is called before Cancel starts to wait for acknowledgements.
	OnWait func()
	// OnProgress, if not nil, is called repeatedly while PauseAll or ResumeAll updates the jobs.
	OnProgress func(done, total int)
	// AckTimeout is how long Cancel waits for an acknowledgement. 0 means [DefaultAckTimeout].
	AckTimeout time.Duration

	skipsSlot bool // set by Skip
}

// Validate returns a [store.InvalidError] if Who or Why cannot be stored.
func (o Operator) Validate() error {
	if o.Who == "" {
		return &store.InvalidError{Field: "Who", Value: "empty", Rule: "the name of the person or program that makes the request"}
	}

	// Leave room for the suffix that PauseAll appends.
	req := store.PauseRequest{Job: "any", By: o.Who + store.ForAll, Why: o.Why}
	return req.Validate()
}

// String returns the person and the reason, as in "kim: the relay is down".
func (o Operator) String() string { return control.FormatRequester(o.Who, o.Why) }

// PartialError reports an operation that failed after a part of it had taken effect, or may have.
// It matches [store.ErrUnknown]. It does not wrap Err, whose class describes only the failed part.
type PartialError struct {
	Namespace   bool  // the namespace record was updated
	Done, Total int   // the number of jobs that were updated, and that should have been
	Err         error // the first failure
}

func (e *PartialError) Error() string {
	done := fmt.Sprintf("%d of %d jobs were updated", e.Done, e.Total)
	switch {
	case e.Namespace && e.Total == 0:
		done = "the namespace was updated, but its jobs were not"
	case e.Namespace:
		done = "the namespace and " + done
	}
	return fmt.Sprintf("%s; repeat the request for the others: %v", done, e.Err)
}

// Is reports whether target is [store.ErrUnknown].
func (e *PartialError) Is(target error) bool { return target == store.ErrUnknown }

// orNil returns nil if nothing failed, Err if no part is known to be done, and otherwise e.
func (e *PartialError) orNil() error {
	if e.Err == nil {
		return nil
	}

	partlyDone := e.Namespace || e.Done != 0
	mayBePartlyDone := e.Total > 1 && store.IsUnknown(e.Err)
	if !partlyDone && !mayBePartlyDone {
		return e.Err
	}
	return e
}
