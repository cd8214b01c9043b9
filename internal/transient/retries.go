package transient

import "context"

type noRetriesKey struct{}

// WithoutRetries returns a context for the conformance suite's session.Open. The session then runs no
// check twice, even after a transient error.
func WithoutRetries(ctx context.Context) context.Context {
	return context.WithValue(ctx, noRetriesKey{}, true)
}

// MaxRetries returns how often a session that is opened with ctx repeats a disturbed check.
func MaxRetries(ctx context.Context) int {
	if ctx.Value(noRetriesKey{}) != nil {
		return 0
	}
	return 2
}
