package observation

import (
	"context"
	"time"
)

type listenerKey struct{}

// WithListener returns a context with which [Announce] calls listen, possibly concurrently.
func WithListener(ctx context.Context, listen func(end time.Time)) context.Context {
	return context.WithValue(ctx, listenerKey{}, listen)
}

// Announce reports that an observation of about the given length begins, so that a command can show
// the time left.
func Announce(ctx context.Context, length time.Duration) {
	if listen, ok := ctx.Value(listenerKey{}).(func(time.Time)); ok {
		listen(time.Now().Add(length))
	}
}
