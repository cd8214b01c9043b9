package postgresstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestHistoryBatch(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	backendtest.HistoryBatch(t, b)

	newAdmin(t, set).exec("UPDATE attempt SET reason = 'nonsense' WHERE job = (SELECT id FROM job WHERE namespace = $1 AND name = 'a')", b.namespace())
	results := b.historyBatch(t.Context(), []store.HistoryRequest{{Job: "a", Limit: 5}, {Job: "b", Limit: 5}})
	if results[0].Err == nil {
		t.Errorf("the damaged job returned %+v, want an error", results[0].Answer)
	}
	if len(results[1].Answer.Attempts) != 2 {
		t.Errorf("the job beside the damaged one returned %+v, want its two attempts", results[1])
	}
}

func TestBorrowedPoolJoinsCalls(t *testing.T) {
	if calls := joining.Of(FromPool(nil)(storekit.Env{})); calls.History == nil || calls.Pause == nil {
		t.Errorf("the batch functions are %+v, want both", calls)
	}
}
