package natsstore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// streamCache holds the streams that set-up last found, and is marked stale when a response shows
// that a stream is missing. That happens without a plugin restart if a server loses its disk or its
// in-memory streams and the client reconnects.
type streamCache struct {
	mu      sync.Mutex // held while set-up runs again
	current atomic.Pointer[streamPair]
	stale   atomic.Bool
}

// currentStreams returns the cached streams. If the cache is stale, it repeats the set-up first.
func (b *Backend) currentStreams(ctx context.Context) (*streamPair, error) {
	if !b.streamCache.stale.Load() {
		return b.streamCache.current.Load(), nil
	}
	b.streamCache.mu.Lock()
	defer b.streamCache.mu.Unlock()
	before := b.streamCache.current.Load()
	if !b.streamCache.stale.Load() {
		return before, nil
	}
	h, err := b.setUp(ctx)
	if err != nil {
		return nil, err
	}
	if h.era != before.era {
		b.log.Warn("the NATS claims stream was lost and has been recreated: slots granted earlier are forgotten and may run a second time", "stream", h.claims.Name)
	}
	b.streamCache.current.Store(h)
	b.streamCache.stale.Store(false)
	return h, nil
}

// invalidateIfMissing marks the cache as stale if err indicates a missing stream, so that the next
// operation repeats the set-up.
func (h *streamCache) invalidateIfMissing(err error) {
	if errors.Is(err, nats.ErrNoResponders) || hasCode(err, jetstream.JSErrCodeStreamNotFound) || hasCode(err, codeStreamMismatch) {
		h.stale.Store(true)
	}
}
