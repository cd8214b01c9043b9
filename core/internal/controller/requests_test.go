package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// recordRuns queues the entries of n manual runs, of which the last has the slot epoch.
func (f *fixture) recordRuns(n int) {
	for i := range n {
		f.RecordRun(Run{Job: "job", Slot: int64(epoch - n + 1 + i)}, "kim", "a burst")
	}
}

// While writes fail, each RunNow causes a step that applies all queued edits. Allocations stand in
// for the cost of that step, because they do not depend on the machine's speed.
func TestQueuedEditsDoNotEncodeTheRecord(t *testing.T) {
	const queued = 300
	f := newFixture(t)
	f.load(control.Namespace{})
	f.recordRuns(queued)
	f.Step(f.now)
	f.WriteAnswered(f.now, false, errors.New("read-only"))

	allocations := testing.AllocsPerRun(1, func() {
		f.needsStep = true
		f.Step(f.now)
	})
	if allocations >= queued {
		t.Errorf("a step with %d queued edits made %v allocations, want fewer than one per edit", queued, allocations)
	}
}

func TestBurstOfManualRunsKeepsOpenRequests(t *testing.T) {
	for _, tt := range []struct {
		name     string
		open     int
		why      string
		recorded int // how many of the newest runs get an entry
	}{
		{"empty record", 0, "", 100},
		{"room for one", 99, "", 1},
		{"full by number", 100, "", 0},
		{"full by size", 50, strings.Repeat("x", 1000), 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var record control.Namespace
			for i := range tt.open {
				record.Requests = append(record.Requests, control.Request{Job: fmt.Sprint("other", i), ID: 1, Why: tt.why, Expires: 2 * epoch})
			}
			f := newFixture(t)
			f.load(record)

			f.recordRuns(150)
			f.Step(f.now)
			for _, r := range record.Requests {
				if f.written.OpenRequest(r.Job, epoch) == nil {
					t.Errorf("the open request of %s was dropped", r.Job)
				}
			}
			if got := len(f.written.Requests) - tt.open; got != tt.recorded {
				t.Errorf("%d runs were recorded, want %d", got, tt.recorded)
			}
			if tt.recorded > 0 && f.written.RequestOfRun("job", epoch) == nil {
				t.Error("the newest run was not recorded")
			}

			// An entry that found no room is not written again.
			f.wantCalls("write 1")
			f.WriteAnswered(f.now, true, nil)
			f.advance(time.Second)
			f.wantCalls("")
		})
	}
}

func TestBurstOfManualRunsFitsTheRecord(t *testing.T) {
	f := newFixture(t)
	f.load(control.Namespace{})

	// The entries are few enough for the record, but too large together.
	const runs = 70
	for i := range runs {
		f.RecordRun(Run{Job: "job", Slot: int64(epoch - i)}, "kim", strings.Repeat("x", store.MaxControlValue/runs))
	}
	f.Step(f.now)
	f.wantCalls("write 1")

	written := control.Versioned[control.Namespace]{Value: f.written}.Encode(control.NamespaceKey)
	if size := len(written.Value); size > store.MaxControlValue {
		t.Errorf("the record has %d bytes, want at most %d", size, store.MaxControlValue)
	}
}
