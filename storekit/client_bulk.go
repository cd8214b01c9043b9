package storekit

import (
	"context"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
)

// bulkLimiter limits the concurrent bulk reads of one kind. A bulk read names more than
// batch.MaxCallSize jobs or keys.
//
// A scheduler that checks 100,000 jobs for missed slots starts a hundred bulk reads together.
// Without a limit, all of them would queue for the backend's connections, where every later
// heartbeat, recall and claim would have to wait behind them. The queue is kept in the host instead,
// so that other calls pass it.
type bulkLimiter chan struct{}

func newBulkLimiter() bulkLimiter { return make(bulkLimiter, batch.CallsPerVerb) }

// admitRead waits until a read of n jobs or keys may be sent. Unless admitRead returns an error, the
// caller must call release when the read has returned.
func (c *Client) admitRead(ctx context.Context, l bulkLimiter, verb string, n int) (release func(), _ error) {
	if n <= batch.MaxCallSize {
		return func() {}, nil
	}

	ctx, cancel := c.withCallTimeout(ctx)
	defer cancel()
	select {
	case l <- struct{}{}:
		return func() { <-l }, nil
	case <-c.closing.Done():
		return nil, c.callError(verb, store.ErrNotApplied, errClosed)
	case <-ctx.Done():
		why := fmt.Errorf("%w; the call was waiting for earlier reads of many jobs", context.Cause(ctx))
		return nil, c.callError(verb, store.ErrNotApplied, why)
	}
}
