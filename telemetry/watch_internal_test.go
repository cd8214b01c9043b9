package telemetry

import (
	"testing"

	"go.opentelemetry.io/otel/attribute"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/core/unshared"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// A worker watches its unshared jobs first, and its shared jobs once the store is open.
func TestFirstSharedReportEndsTheUnsharedLabel(t *testing.T) {
	local, err := unshared.New(core.Options{})
	if err != nil {
		t.Fatal(err)
	}
	shared, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
	if err != nil {
		t.Fatal(err)
	}

	isLabelled := false
	record := func(_ overview.Report, attrs ...attribute.KeyValue) { isLabelled = len(attrs) > 0 }
	w := newWatchedSchedulers()
	for _, step := range []struct {
		scheduler *core.Scheduler
		want      bool
	}{{local, true}, {shared, false}} {
		w.add(step.scheduler)
		w.update(step.scheduler, overview.Report{}, record)
		if isLabelled != step.want {
			t.Errorf("labelled as unshared = %t, want %t", isLabelled, step.want)
		}
	}
}
