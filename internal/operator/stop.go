package operator

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// Stop cancels the unfinished runs of a job, which the caller has just read; see
// [Operator.CancelRuns]. It returns one result per run, whose Err is a [Refusal] if the run had ended
// or was taken over. Without runs, it returns a single result with a Refusal.
func (o Operator) Stop(ctx context.Context, runs []store.UnfinishedRun) []CancelResult {
	if len(runs) == 0 {
		return []CancelResult{{Err: Refusal("the job has no unfinished run")}}
	}
	results := o.CancelRuns(ctx, runs)
	for i := range results {
		if r := &results[i]; r.Err == nil && !r.Stopped {
			r.Err = Refusal("the run of slot " + utcText(r.Run.Slot) + " has just ended or was taken over; check whether the job is still running and try again")
		}
	}
	return results
}

// Close ends a run that no instance holds, so that it is not taken over.
func (o Operator) Close(ctx context.Context, run store.UnfinishedRun) CancelResult {
	closed, err := store.EndRun(ctx, o.Store, run, o.Who, store.ClosedBy+o.String())
	return CancelResult{Run: run, Stopped: closed, Err: err}
}
