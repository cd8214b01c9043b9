package operator

import (
	"context"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// Stop cancels all unfinished runs of a job; see [Operator.CancelRuns]. It returns one result per
// run, whose Err matches [ErrRefused] if the run had ended or was taken over. Stop itself returns an
// error, and changes nothing, if it cannot read the runs or if there are none.
func (o Operator) Stop(ctx context.Context, job string) ([]CancelResult, error) {
	runs, err := Unfinished(ctx, o.Store, job)
	if err != nil {
		return nil, err
	}
	if len(runs) == 0 {
		return nil, Refusal("the job has no unfinished run")
	}
	results := o.CancelRuns(ctx, runs)
	for i := range results {
		if r := &results[i]; r.Err == nil && !r.Stopped {
			r.Err = fmt.Errorf("%w: the run of slot %s has just ended or was taken over; check whether the job is still running and try again", ErrRefused, utcText(r.Run.Slot))
		}
	}
	return results, nil
}

// Close ends a run that no instance holds, so that it is not taken over.
func (o Operator) Close(ctx context.Context, run store.UnfinishedRun) CancelResult {
	closed, err := store.EndRun(ctx, o.Store, run, o.Who, store.ClosedBy+o.String())
	return CancelResult{Run: run, Stopped: closed, Err: err}
}
