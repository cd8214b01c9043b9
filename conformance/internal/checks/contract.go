package checks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
)

// contractChecks tests the methods that the author of a record backend implements. It is the first
// family, because its failure names the method that makes other checks fail.
var contractChecks = []kit.Check{{
	ID:       "contract/record",
	Promises: []string{"R-RECORD-1"},
	Says: "the methods of record.Store or record.Cells are called directly, with the longest key, " +
		"the largest value, exact and large ranges, deletes, and concurrent and cancelled calls: " +
		"every result is as their documentation requires",
	Causes: "a column is too small or has a collation; a query reads only one page; a write is not in a transaction; " +
		"a revision restarts after a delete; a lock is released with a context that may be cancelled",
	Applies: promise.Lease,
	Basic:   true,
	Limit:   6 * time.Minute, // the subject may have to build its tamper program first
	Do: func(r *kit.Run) {
		err := r.TestContract()
		failure, failed := errors.AsType[*recordcontract.Failure](err)
		switch {
		case err == nil:
		case !failed:
			timedOut := r.Context().Err() != nil || errors.Is(err, context.DeadlineExceeded)
			if timedOut || mayBeOverload(err.Error()) {
				r.Inconclusive("running the contract test: %v", err)
			}
			r.Fatalf("the contract test did not finish: %v", err)
		case failure.Inconclusive():
			r.Inconclusive("%v", failure)
		case transient.Throttled(errors.New(failure.Err)):
			r.Inconclusive("the store is throttling requests, "+
				"so raise its limit or retry them in the backend: %s returned: %s",
				failure.Method, failure.Err)
		case len(failure.Stack) > 0:
			r.Blame(failure.Method + " does not return; the stack shows where it waits")
			r.Overdue("%v", failure)
		case mayBeOverload(failure.Err):
			r.Blame(failure.Method + " does not wait for its lock, waits too long or loses its connection, or the store is overloaded")
			r.Overdue("%v", failure)
		default:
			r.Blame(contractCause(failure) + "; see its documentation in package storekit/record")
			r.Fatalf("%v", failure)
		}
	},
}}

// contractCause returns the likely cause of a conclusive failure. The test of every rule writes and
// reads records, often concurrently, so the cause may have nothing to do with that rule.
func contractCause(f *recordcontract.Failure) string {
	returnedError := f.Err != ""
	isWrite := f.Method == "Cells.Set" || f.Method == "Store.Step"
	isReadAfterWrite := strings.Contains(f.Method, " or ")

	switch {
	case returnedError && isWrite:
		return f.Method + " does not handle this error of the driver, which comes from the input " +
			"or from a concurrent call, such as one that created the same record or parent node first"
	case isReadAfterWrite:
		return f.Method + ": the write stores something else or is not atomic, or the read comes from a cache or a replica"
	}
	return f.Method
}

// mayBeOverload reports whether the text of a driver's error names a timeout or an unavailable
// store. Such an error has no class yet, because it did not pass through package record.
func mayBeOverload(text string) bool {
	// A server that limits how long a lock is held closes the connection of a stalled step.
	disconnected := strings.Contains(text, "broken pipe") ||
		strings.Contains(text, "unexpected EOF") ||
		strings.Contains(text, "disconnected")
	return disconnected || transient.Unavailable(fmt.Errorf("%w: %s", store.ErrNotApplied, text))
}
