// Package wait provides a sleep that a context can cancel, waits with a timeout, and the delays
// between retries.
package wait

import (
	"context"
	"time"
)

// For returns nil after d, or the cause of ctx if that ends sooner.
func For(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
