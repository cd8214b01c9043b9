package transient

import "context"

type noRetriesKey struct{}

// WithoutRetries returns a context for session.Open. The session then runs no check twice.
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
