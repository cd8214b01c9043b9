package natsstore

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/singleflight"
)

// streamCache holds the streams that set-up last found, and is marked stale when a response shows
// that a stream is missing. That happens without a plugin restart if a server loses its disk or its
// in-memory streams and the client reconnects.
type streamCache struct {
	refresh singleflight.Group // runs one set-up at a time
	current atomic.Pointer[streamPair]
	stale   atomic.Bool
}

// currentStreams returns the cached streams. If the cache is stale, it waits for a new set-up first.
// The set-up outlives ctx, because it takes many round trips and may never fit into one call.
func (b *claimOnlyBackend) currentStreams(ctx context.Context) (*streamPair, error) {
	if b.streamCache.stale.Load() {
		select {
		case r := <-b.refreshStreams():
			if r.Err != nil {
				return nil, r.Err
			}
		case <-ctx.Done():
			return nil, setUpOrReadError("check the streams after a failed request", context.Cause(ctx))
		}
	}
	return b.streamCache.current.Load(), nil
}

// refreshStreams repeats the set-up in the background, unless it is running already, and updates
// the cache. The channel is buffered.
func (b *claimOnlyBackend) refreshStreams() <-chan singleflight.Result {
	return b.streamCache.refresh.DoChan("", func() (any, error) {
		streams, err := b.setUp(b.link.life)
		if err != nil {
			return nil, err
		}

		before := b.streamCache.current.Swap(streams)
		if streams.era != before.era {
			b.log.Warn("the NATS claims stream was lost and has been recreated: slots granted earlier are forgotten and may run a second time",
				"stream", streams.claims.Name)
		}
		b.streamCache.stale.Store(false)
		return nil, nil
	})
}

// invalidateIfMissing marks the cache as stale if err indicates a missing stream, so that the next
// operation repeats the set-up.
func (c *streamCache) invalidateIfMissing(err error) {
	if errors.Is(err, nats.ErrNoResponders) || hasCode(err, jetstream.JSErrCodeStreamNotFound) || hasCode(err, codeStreamMismatch) {
		c.stale.Store(true)
	}
}
