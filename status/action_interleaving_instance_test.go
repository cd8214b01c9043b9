package status

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// This file holds what happens to the job between the operators' steps in TestNoFormOverridesWhatItHasNotShown.

var (
	frequentSchedule = core.Every(frequentGap / 2)
	// retriedSchedule leaves time for retries, and its next slot comes before a form reaches maxFormAge.
	retriedSchedule = core.Every(4 * time.Minute)
)

func (w *interleaving) registerJob() {
	definitions := func() map[string]control.Definition {
		return map[string]control.Definition{"j": {Schedule: w.schedule.String(), RetryFor: time.Hour}}
	}
	w.advance(0)
	w.check(operator.RegisterJobs(w.t.Context(), w.Store, []string{"j"}, definitions))
}

func (w *interleaving) readJob() *storedJob {
	ctx := w.t.Context()
	jobs, err := overview.List(ctx, w.Store, []string{"j"})
	w.check(nil, err)
	j := &storedJob{Job: jobs[0]}

	j.Running, err = operator.Unfinished(ctx, w.Store, "j")
	w.check(nil, err)
	j.attempts, err = operator.History(ctx, w.Store, "j", stepsPerInterleaving)
	w.check(nil, err)
	j.Summarize(w.schedule, j.attempts, len(j.attempts), withLeases)
	return j
}

// runNext acts as an instance. It runs the waiting request, or else waits for the retry or the next slot and runs that.
func (w *interleaving) runNext() {
	j := w.readJob()
	r := run{job: "j", schedule: w.schedule.String(), on: "a", took: time.Millisecond, lease: time.Second}
	switch request := j.OpenRequest(); {
	case request != nil:
		r.slot = time.Now()
		r.byHand = true
		r.on = control.FormatHolder("a", control.FormatRequester(request.Who, request.Why), request.Rerun)
		w.editNamespace(func(n *control.Namespace) {
			stored := n.Request("j", request.ID)
			stored.Slot = j.Now
			stored.Outcome = control.Started
			stored.ClosedAt = j.Now
		})
	case j.Paused():
		return
	case j.Retry != nil && w.random.IntN(2) == 0:
		w.advance(time.Until(store.Time(j.Retry.Due)))
		r.slot = store.Time(j.Retry.StoredSlot())
		r.on = control.FormatHolder("a", control.RetryRequester(j.Retry.Number), j.Retry.Slot)
	default:
		r.slot = w.schedule.Next(time.Now())
		w.advance(time.Until(r.slot))
	}

	r.late = time.Since(r.slot)
	r.outcome = pick(w.random, w.outcomes...)
	w.run(r)
	w.advance(r.took)
	if r.outcome == crashes {
		w.advance(2 * r.lease)
	}
	w.logStep("the run of %s on %q ends: %s", timeOfDay(r.slot.UnixMilli()), r.on, w.readJob().Status())
}

// crashes is the outcome of a run whose instance dies.
const crashes store.Outcome = 0

// markJob leaves a pause of all jobs that only the job's mark shows, as after the loss of the namespace record.
func (w *interleaving) markJob() {
	if j := w.readJob(); j.Paused() || j.Namespace.Pause.ForNonExempt().Stands(j.Now) {
		return
	}

	w.check(w.Pause(w.t.Context(), store.PauseRequest{Job: "j", Until: store.Forever, By: "max" + store.ForAll, Why: "upgrade"}))
	w.logStep("max marks the job")
}
