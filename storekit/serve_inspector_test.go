package storekit

import (
	"context"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
)

type joiningBackend struct{ Backend }

func (b *joiningBackend) JoinedCalls() joining.Calls {
	return joining.Calls{
		Backend: b,
		History: func(context.Context, []store.HistoryRequest) []store.Result[store.HistoryAnswer] { return nil },
		Pause:   func(context.Context, []store.PauseRequest) []store.Result[store.PauseAnswer] { return nil },
	}
}

// The commands that read every job's history see the backend through an inspector.
func TestInspectorJoinsOnlyReads(t *testing.T) {
	calls := joining.Of(&inspector{backend: &joiningBackend{}})
	if calls.History == nil {
		t.Error("the inspector hides the backend's batches of histories")
	}
	if calls.Pause != nil {
		t.Error("the inspector passes on pauses")
	}

	if joining.Of(&inspector{backend: &joiningBackend{}, empty: &inspection.EmptyError{}}).History != nil {
		t.Error("a backend that has not opened its store receives batches")
	}
}
