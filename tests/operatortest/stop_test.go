package operatortest

import (
	"context"
	"errors"
	"strings"
	"sync"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// stopHoldsJobUntilHandlerEnds stops a handler that is slow to return. Neither the following slots
// nor a manual run may start before it has returned.
func stopHoldsJobUntilHandlerEnds(f *fixture) {
	var first sync.Mutex // locked by the first run, and never unlocked
	var causes list[error]
	mayReturn, allowReturn := context.WithCancel(f.ctx)
	defer allowReturn()

	job := frequent(report)
	job.Handler = func(ctx context.Context, run core.Run) error {
		if !first.TryLock() {
			return nil
		}
		err := untilCancelled(ctx, run)
		causes.add(err)
		<-mayReturn.Done()
		return err
	}

	f.start("a", job)
	run := f.awaitRun("the first run", func(core.Run) bool { return true })
	f.start("b", job)

	unfinished, err := operator.Unfinished(f.ctx, f.op.Store, report)
	if err != nil || len(unfinished) != 1 {
		f.Fatalf("unfinished runs = %+v, %v; want one", unfinished, err)
	}
	if res, err := f.op.Cancel(f.ctx, unfinished[0]); err != nil || !res.Stopped || res.AcknowledgedBy != "a" {
		f.Fatalf("Cancel = %+v, %v; want an acknowledgement by a", res, err)
	}

	await.Until(f, "the handler to be cancelled", func() bool { return len(causes.all()) > 0 })
	if cause := causes.all()[0]; !errors.Is(cause, core.ErrLost) {
		f.Errorf("the cause is %v, want a match for ErrLost", cause)
	}

	// The handler is cancelled, but has not returned, so the job must stay held.
	triggered := f.request("after the stop", operator.TriggerRequest{Job: report})
	f.awaitSkip(report, core.SkipOverlap, f.passSlot())
	f.poll("an instance to see the request", func() bool {
		records := f.records()
		r := records.Namespace.Value.Request(report, triggered.Request.ID)
		return r.WaitingFor != "" || r.Outcome != ""
	})
	if runs := f.runs.all(); len(runs) != 1 {
		f.Fatalf("runs = %+v, want only the stopped run while its handler is running", runs)
	}

	// Once the handler returns, the manual run starts, and the stopped run counts as interrupted.
	allowReturn()
	f.awaitStart(triggered)
	await.Until(f, "the stopped run to be reported", func() bool {
		return len(eventsOf[core.Interrupted](f))+len(eventsOf[core.Lost](f)) > 0
	})
	if lost := eventsOf[core.Lost](f); len(lost) > 0 {
		f.Errorf("Lost events = %+v, want none", lost)
	}

	for _, a := range f.history() {
		if a.Slot != run.Slot {
			continue
		}
		if a.Attempt != 1 {
			f.Errorf("the stopped run has Attempt %d, want 1", a.Attempt)
		}
		if a.Status != store.StatusInterrupted {
			f.Errorf("the stopped run has Status %v, want interrupted", a.Status)
		}
		if want := control.StoppedBy + "kim"; !strings.HasPrefix(a.Error, want) {
			f.Errorf("the stopped run has Error %q, want the prefix %q", a.Error, want)
		}
	}
}
