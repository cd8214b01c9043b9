package kit

import (
	"context"
	"errors"
	"runtime"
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

// RemoveNamespace removes a namespace, and skips the check if the subject cannot or must not remove
// namespaces. A broken removal can destroy the whole store, so the check must declare [NeedFresh]
// and set [Check.Alone].
func (r *Run) RemoveNamespace(namespace string) {
	var err error = RemovalSkipped("not covered: the subject cannot remove namespaces")
	if s, ok := r.suite.Subject.(Remover); ok {
		_, err = callBounded(r.ctx, func() (struct{}, error) { return struct{}{}, s.RemoveNamespace(r.ctx, namespace) })
	}
	var skipped RemovalSkipped
	switch {
	case errors.As(err, &skipped):
		r.mu.Lock()
		r.result.Lacks = NeedFresh
		r.mu.Unlock()
		r.end(Skip, noFinding, string(skipped))
		runtime.Goexit()
	case err != nil:
		// The error comes from another process as text, so a timeout cannot be recognized.
		r.Overdue("removing the namespace %q: %v", namespace, err)
	}
}
