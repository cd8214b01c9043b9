package storekit

import (
	"context"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/inspection"
)

type historyBatching struct{ Backend }

func (historyBatching) BatchesHistory() bool { return true }

func (historyBatching) HistoryBatch(_ context.Context, reqs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
	return make([]store.Result[store.HistoryAnswer], len(reqs))
}

// The commands that read every job's history see the backend through an inspector.
func TestInspectorPassesOnHistoryBatches(t *testing.T) {
	i := &inspector{backend: historyBatching{}}
	if !i.BatchesHistory() {
		t.Error("the inspector hides the backend's batches")
	}
	if results := i.HistoryBatch(t.Context(), make([]store.HistoryRequest, 2)); len(results) != 2 {
		t.Errorf("got %d results for 2 requests", len(results))
	}

	if (&inspector{backend: struct{ Backend }{}}).BatchesHistory() {
		t.Error("a backend without batches receives them")
	}
	if (&inspector{backend: historyBatching{}, empty: &inspection.EmptyError{}}).BatchesHistory() {
		t.Error("a backend that has not opened its store receives batches")
	}
}
