package kit

import (
	"context"
	"errors"
	"runtime"

	"github.com/anarchon-go/anarchon/conformance/internal/skip"
)

// Remover is a [Subject] that can remove a namespace.
type Remover interface {
	// RemoveNamespace deletes the namespace and its contents. No process may be open in the
	// namespace. If the subject does not attempt the removal, the error is a [RemovalSkipped].
	RemoveNamespace(ctx context.Context, namespace string) error
}

// RemovalSkipped is the reason why a [Remover] did not attempt a removal.
type RemovalSkipped string

// Error returns the reason.
func (reason RemovalSkipped) Error() string { return string(reason) }

// RequireRemoval removes an empty namespace, and skips the check if the subject cannot or must not
// remove namespaces. A broken removal can destroy the whole store, so the check must declare
// [NeedFresh] and set [Check.Alone].
func (r *Run) RequireRemoval(namespace string) {
	err := r.remove(namespace)

	var skipped RemovalSkipped
	switch {
	case errors.As(err, &skipped):
		r.skip(NeedFresh, string(skipped))
	case errors.Is(err, errPanic):
		r.must(err, "removing an empty namespace")
	case err != nil:
		// A plugin without this optional feature may fail in any way, because it tries to serve.
		r.skip(NeedFresh, skip.NotCovered+"the plugin failed to remove an empty namespace, "+
			"which is expected if it does not support ANARCHON_REMOVE: "+err.Error())
	}
}

// RemoveNamespace removes a namespace. The check must have called [Run.RequireRemoval].
func (r *Run) RemoveNamespace(namespace string) {
	if err := r.remove(namespace); err != nil {
		// The error comes from another process as text, so a timeout cannot be ruled out.
		r.Overdue("removing the namespace %q: %v", namespace, err)
	}
}

func (r *Run) remove(namespace string) error {
	s, ok := r.suite.Subject.(Remover)
	if !ok {
		return RemovalSkipped(skip.NotCovered + "the subject cannot remove namespaces")
	}
	_, err := callBounded(r.ctx, func() (struct{}, error) { return struct{}{}, s.RemoveNamespace(r.ctx, namespace) })
	return err
}

// skip ends a check that has found out that the subject lacks one of its declared needs.
func (r *Run) skip(need Needs, reason string) {
	r.mu.Lock()
	r.result.Lacks = need
	r.mu.Unlock()

	r.end(Skip, noFinding, reason)
	runtime.Goexit()
}
