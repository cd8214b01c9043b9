package server

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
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

// historyReader passes History calls to the backend.
type historyReader struct {
	backend Backend
	batcher *batch.Batcher[store.HistoryRequest, store.HistoryAnswer]
	readers atomic.Int64 // calls of read in flight
}

func newHistoryReader(s *Server) *historyReader {
	send := func(ctx context.Context, reqs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
		return joining.Of(s.backend).History(ctx, reqs)
	}

	h := &historyReader{backend: s.backend, batcher: newJoiner(s, "History", send)}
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
	_, hasDeadline := ctx.Deadline() // which Submit requires
	return hasDeadline && r.Limit <= maxJoinedLimit && joining.Of(h.backend).History != nil
}
