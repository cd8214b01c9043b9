package postgresstore

import (
	"context"
	"sync/atomic"
	"time"
)

// turns lets an instance's batches of claims go one after the other while other instances
// claim the same slots. Side by side they would only wait for the locks of those; a little
// later they find the slots granted, which the server answers for less. The zero value is
// ready, and safe for concurrent use.
type turns struct {
	contested atomic.Bool                   // the last batch lost a claim
	last      atomic.Pointer[chan struct{}] // closed when the last batch that came is done
}

// longestTurn is how long a batch waits for the one before it, which may hang or be far away.
const longestTurn = 50 * time.Millisecond

// take waits for a batch's turn, and returns what ends it.
func (t *turns) take(ctx context.Context) (end func(lost bool)) {
	done := make(chan struct{})
	if before := t.last.Swap(&done); before != nil && t.contested.Load() {
		select {
		case <-*before:
		case <-time.After(longestTurn):
		case <-ctx.Done():
		}
	}
	return func(lost bool) {
		t.contested.Store(lost)
		close(done)
	}
}
