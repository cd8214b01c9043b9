package operator_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// fixture is a store with an operator, on the fake clock of package synctest.
type fixture struct {
	*testing.T
	ctx   context.Context
	store *model.Store
	op    operator.Operator
}

func withFixture(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		s := model.New(model.Options{})
		test(&fixture{T: t, ctx: t.Context(), store: s, op: operator.Operator{Store: s, Who: "kim", Why: "moving"}})
	})
}

// check ends the test if err is not nil. Its first parameter takes a result that is not needed.
func (f *fixture) check(_ any, err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) inventory() *operator.Inventory {
	f.Helper()
	inv, err := operator.ReadInventory(f.ctx, f.store)
	f.check(nil, err)
	return &inv
}

func (f *fixture) namespace() *control.Namespace { return &f.inventory().Records.Namespace.Value }

// wantPaused checks which of the known jobs, and of a job "new" that the store does not know, are
// paused.
func (f *fixture) wantPaused(want string) {
	f.Helper()
	inv := f.inventory()
	var got []string
	for _, job := range append(inv.Names(), "new") {
		if _, paused := inv.Pause(job); paused {
			got = append(got, job)
		}
	}

	if strings.Join(got, " ") != want {
		f.Errorf("paused jobs = %q, want %q", got, want)
	}
}

// register stores definitions as an instance does.
func (f *fixture) register(jobs ...string) {
	for _, job := range jobs {
		record := control.Versioned[control.Job]{Value: control.Job{Definition: &control.Definition{Schedule: "every 1h"}}}
		f.check(f.store.PutControl(f.ctx, store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey(job))}}))
	}
}

// edit changes the namespace record as an instance does.
func (f *fixture) edit(change func(*control.Namespace)) {
	v := f.inventory().Records.Namespace
	change(&v.Value)
	f.check(f.store.PutControl(f.ctx, store.PutControlRequest{Records: []store.ControlRecord{v.Encode(control.NamespaceKey)}}))
}

// start starts a run on the instance "web-1".
func (f *fixture) start(job string, lease time.Duration) store.UnfinishedRun {
	req := operator.ManualClaim(store.JobState{Lease: lease}, job, time.Now().UnixMilli(), 0, "web-1")
	f.check(f.store.Claim(f.ctx, req))
	ans, err := f.store.Unfinished(f.ctx, store.UnfinishedRequest{Jobs: []string{job}})
	f.check(nil, err)
	return ans.Runs[0]
}

// inject makes the operator's calls return the error that fault returns, if any. After
// [store.ErrUnknown], the call has taken effect.
func (f *fixture) inject(fault func(request any) error) {
	var mu sync.Mutex
	f.op.Store = &wrap.Store{To: f.store, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		mu.Lock()
		defer mu.Unlock()

		err := fault(request)
		if err == nil {
			return call(ctx)
		}
		if err == store.ErrUnknown {
			_, _ = call(ctx)
		}
		return nil, err
	}}
}

func isPut(request any) bool {
	_, ok := request.(store.PutControlRequest)
	return ok
}

func TestUpdateReadsAgainAfterLostResponse(t *testing.T) {
	withFixture(t, func(f *fixture) {
		puts := 0
		f.inject(func(request any) error {
			if isPut(request) {
				puts++
				return store.ErrUnknown
			}
			return nil
		})

		f.check(f.op.Submit(f.ctx, control.Request{Job: "a"}))
		f.check(f.op.PauseAll(f.ctx, time.Hour, operator.PauseAllOptions{}))
		f.check(nil, f.op.Forget(f.ctx, "a"))
		res, err := f.op.ResumeAll(f.ctx)
		if err != nil || !res.Namespace {
			f.Errorf("ResumeAll = %+v, %v; want the namespace resumed", res, err)
		}
		if puts != 4 {
			f.Errorf("%d writes, want one for each of the 4 calls", puts)
		}
		if got := f.namespace().Requests; len(got) != 1 {
			f.Errorf("Requests = %+v, want one", got)
		}
	})
}

func TestUpdateStaysUnknownWhenTheStoreGoesDown(t *testing.T) {
	withFixture(t, func(f *fixture) {
		down := false
		f.inject(func(request any) error {
			if down {
				return store.ErrUnavailable
			}
			if isPut(request) {
				down = true
				return store.ErrUnknown
			}
			return nil
		})

		if r, err := f.op.Submit(f.ctx, control.Request{Job: "a"}); !store.IsUnknown(err) || f.namespace().Request("a", r.ID) == nil {
			f.Errorf("Submit = %+v, %v; want an unknown outcome and the stored id", r, err)
		}
		if _, err := f.op.Submit(f.ctx, control.Request{Job: "b"}); !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("Submit during the outage: %v, want not applied", err)
		}
	})
}

func TestUpdateKeepsConcurrentWrite(t *testing.T) {
	withFixture(t, func(f *fixture) {
		conflicts := 3
		f.inject(func(request any) error {
			if isPut(request) && conflicts != 0 {
				conflicts--
				f.edit(func(n *control.Namespace) { n.DroppedUpTo++ })
			}
			return nil
		})

		f.check(f.op.Submit(f.ctx, control.Request{Job: "a"}))
		if n := f.namespace(); n.DroppedUpTo != 3 || len(n.Requests) != 1 {
			f.Errorf("record = %+v, want DroppedUpTo 3 and one request", n)
		}

		conflicts = -1 // never counts down to 0
		if _, err := f.op.Submit(f.ctx, control.Request{Job: "b"}); !errors.Is(err, store.ErrNotApplied) {
			f.Errorf("Submit with endless conflicts: %v, want not applied", err)
		}
	})
}

func TestWithdrawOnlyUnboundRequests(t *testing.T) {
	withFixture(t, func(f *fixture) {
		r, err := f.op.Submit(f.ctx, control.Request{Job: "a"})
		f.check(nil, err)
		if _, err := f.op.Submit(f.ctx, control.Request{Job: "a", ID: r.ID + 1}); !errors.Is(err, control.ErrRequestOpen) || store.IsUnknown(err) {
			f.Errorf("second request: %v, want ErrRequestOpen with a known outcome", err)
		}

		f.edit(func(n *control.Namespace) { n.Requests[0].Slot = r.ID }) // as an instance binds a request
		if got, err := f.op.Withdraw(f.ctx, "a", r.ID); err != nil || got.Outcome != "" {
			f.Errorf("bound request: %+v, %v; want it still open", got, err)
		}

		f.edit(func(n *control.Namespace) { n.Requests[0].Slot = 0 })
		if got, err := f.op.Withdraw(f.ctx, "a", r.ID); err != nil || got.Outcome != control.Withdrawn {
			f.Errorf("unbound request: %+v, %v; want it withdrawn", got, err)
		}
		if open := f.namespace().OpenRequest("a", r.ID); open != nil {
			f.Errorf("open request = %+v, want none", open)
		}

		if _, err := f.op.Withdraw(f.ctx, "b", r.ID); !errors.Is(err, operator.ErrNoRequest) {
			f.Errorf("missing request: %v, want ErrNoRequest", err)
		}
	})
}

func TestForgetHidesJobsUntilTheyRun(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var jobs []string
		for i := range 120 { // more than one batch
			jobs = append(jobs, fmt.Sprint("old/", i))
		}
		f.register(append(jobs, "kept")...)
		f.check(nil, f.op.Forget(f.ctx, jobs...))

		time.Sleep(time.Second)
		f.start("old/7", time.Minute)
		if got := fmt.Sprint(f.inventory().Names()); got != "[kept old/7]" {
			f.Errorf("visible jobs = %s, want [kept old/7]", got)
		}
	})
}

// A damaged namespace record must not prevent the operations that work without it.
func TestOperatorWithDamagedNamespaceRecord(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.check(f.store.PutControl(f.ctx, store.PutControlRequest{Records: []store.ControlRecord{{Key: control.NamespaceKey, Value: "[]"}}}))
		run := f.start("a", time.Minute)
		f.check(f.op.Pause(f.ctx, "a", 0))
		f.check(f.op.Resume(f.ctx, "a"))
		f.wantPaused("")

		if res, err := f.op.Cancel(f.ctx, run); err != nil || !res.Stopped {
			f.Errorf("Cancel = %+v, %v; want the run stopped", res, err)
		}

		_, err := f.op.PauseAll(f.ctx, 0, operator.PauseAllOptions{})
		if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "is damaged") {
			f.Errorf("PauseAll = %v, want ErrNotApplied for a damaged record", err)
		}
	})
}
