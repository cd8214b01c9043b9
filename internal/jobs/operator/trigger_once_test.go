package operator_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Another operator's request is stored and started between Trigger's reads and its write.
func TestTriggerSeesRunThatStartsBeforeItsWrite(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.register("a")
		slot := time.Now().Add(-time.Hour).UnixMilli()

		isFirstWrite := true
		f.op.Store = &wrap.Store{To: f.store, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, isWrite := request.(store.PutControlRequest); isWrite && isFirstWrite {
				isFirstWrite = false
				time.Sleep(time.Second)
				now := time.Now().UnixMilli()
				f.edit(func(n *control.Namespace) {
					n.Requests = []control.Request{{Job: "a", ID: now, Who: "lee", Rerun: slot, Slot: now, Outcome: control.Started, ClosedAt: now}}
				})
			}
			return call(ctx)
		}}

		_, err := operator.Trigger(f.ctx, f.op, operator.TriggerRequest{Job: "a", Rerun: slot}, overview.TriggerSchedule)
		if duplicate, ok := errors.AsType[*operator.DuplicateError](err); !ok || duplicate.Earlier.Who != "lee" {
			f.Fatalf("err = %v, want a DuplicateError that names lee", err)
		}
		if !errors.Is(err, operator.ErrRefused) || store.IsUnknown(err) {
			f.Errorf("err = %v, want a refusal that has changed nothing", err)
		}
	})
}

func TestNewSlotOfOverdueOneOffJob(t *testing.T) {
	withFixture(t, func(f *fixture) {
		slot := time.Now().Add(-time.Hour).UTC()
		for newSlot, want := range map[bool]int64{false: slot.UnixMilli(), true: 0} {
			req := operator.TriggerRequest{Job: "a", NewSlot: newSlot}
			got, err := operator.ResolveRerun(f.ctx, f.store, req, overview.TriggerSchedule, "at "+slot.Format(time.RFC3339), time.Now().UnixMilli())
			if err != nil || got != want {
				f.Errorf("NewSlot %t: ResolveRerun = %d, %v; want %d", newSlot, got, err, want)
			}
		}
	})
}

// If a job allows overlap, later runs can push a long repeat out of the history.
func TestUnfinishedRepeatIsFoundWithoutHistory(t *testing.T) {
	const slot, repeat = 1000, 2000
	runs := operator.JobRuns{
		State:      store.JobState{Job: "a", Granted: true, Newest: 3000},
		Unfinished: []store.UnfinishedRun{{Job: "a", Slot: repeat}},
	}
	n := &control.Namespace{Requests: []control.Request{{Job: "a", Who: "lee", Rerun: slot, Slot: repeat, Outcome: control.Started}}}

	if operator.FindRepeat(runs.Manual(n), slot) == nil {
		t.Error("FindRepeat = nil, want the unfinished repeat")
	}
}
