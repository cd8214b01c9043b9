package server

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// This file joins concurrent History calls, because a command reads the history of every job, and
// a backend's two connections would otherwise carry only two histories per round trip. The protocol
// still has one call for each history, so no message grows.
//
// A read never joins a batch that was sent, so it sees every write that ended before it.

// These limits bound how long a batch occupies a connection.
const (
	maxJoinedReads = 16
	maxJoinedLimit = 2000 // the longest page that the job list reads
)

// HistoryBatcher is implemented by bundled backends that read several histories in one round trip.
type HistoryBatcher interface {
	// BatchesHistory reports whether HistoryBatch is faster than concurrent calls of History. It is
	// called after Configure.
	BatchesHistory() bool
	// HistoryBatch returns what History would return for each request. A request that is invalid, or
	// whose job is damaged, must not fail the others.
	HistoryBatch(context.Context, []store.HistoryRequest) []store.Result[store.HistoryAnswer]
}

// historyReader passes History calls to the backend.
type historyReader struct {
	backend Backend
	batcher *batch.Batcher[store.HistoryRequest, store.HistoryAnswer]
	readers atomic.Int64 // calls of read in flight
}

func newHistoryReader(s *Server) *historyReader {
	call := batched(s, "History", s.backend.History, HistoryBatcher.HistoryBatch)
	send := func(ctx context.Context, reqs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
		// A batch can outlast its callers, and the backend must stay open until it ends.
		ctx, leave, err := s.beginCall(ctx)
		defer leave()
		if err != nil {
			return wire.AllFailed[store.HistoryAnswer](len(reqs), err)
		}
		return call(ctx, reqs)
	}

	h := &historyReader{backend: s.backend, batcher: batch.New(s.base, send)}
	h.batcher.MaxSize = maxJoinedReads
	return h
}

// read returns the page that the valid request r selects.
func (h *historyReader) read(ctx context.Context, r store.HistoryRequest) (store.HistoryAnswer, error) {
	isAlone := h.readers.Add(1) == 1
	defer h.readers.Add(-1)
	if isAlone || !h.canJoin(ctx, r) {
		return h.backend.History(ctx, r)
	}

	results, abandoned := h.batcher.Submit(ctx, []store.HistoryRequest{r})
	if abandoned != nil { // a read has no effect, even if it was sent
		return store.HistoryAnswer{}, fmt.Errorf("%w: no response from the store: %w", store.ErrNotApplied, abandoned.Cause)
	}
	return results[0].Answer, results[0].Err
}

func (h *historyReader) canJoin(ctx context.Context, r store.HistoryRequest) bool {
	backend, ok := h.backend.(HistoryBatcher)
	_, hasDeadline := ctx.Deadline() // which Submit requires
	return ok && hasDeadline && r.Limit <= maxJoinedLimit && backend.BatchesHistory()
}
