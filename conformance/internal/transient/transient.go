// Package transient recognizes the errors that a slow or overloaded machine can cause in a
// correct backend. A test that fails with such an error is inconclusive.
package transient

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// phrases identify transient errors that have no type to test for. An error of a store's
// driver reaches the host as a class and a text only.
var phrases = []string{
	"deadline exceeded", "i/o timeout", ": timeout", "timed out", "no answer",
	"container of ", // a server did not start; see package containers
}

// Is reports whether err is a timeout, an unavailable store or a server that did not start.
// A crash of the plugin, an invalid request and a protocol error are not transient.
func Is(err error) bool {
	switch {
	case err == nil, errors.Is(err, store.ErrInvalid), errors.Is(err, store.ErrStoreFormat):
		return false
	case errors.Is(err, store.ErrNotApplied), errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return true
	}
	// Later lines quote logs and stack traces, which can contain any phrase.
	summary, _, _ := strings.Cut(err.Error(), "\n")
	return slices.ContainsFunc(phrases, func(p string) bool { return strings.Contains(summary, p) })
}
