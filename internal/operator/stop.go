package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

// Activity is what stopping jobs acts on.
type Activity struct {
	Runs     []store.UnfinishedRun
	Requests []control.Request // the open requests that have no run in Runs
	// RequestsErr is why the requests could not be read. The runs can be stopped regardless.
	RequestsErr error
}

// ReadActivity returns the unfinished runs and the open requests of the named jobs.
func ReadActivity(ctx context.Context, s store.Store, jobs ...string) (a Activity, err error) {
	// Read the requests first, so that one that starts between the two reads is not overlooked.
	records, err := Read(ctx, s)
	if ignoreUnsupported(err) != nil && !isDamaged(err) { // instances serve no request of a damaged record
		a.RequestsErr = fmt.Errorf("%w: a waiting request for a manual run may remain, because reading the requests failed: %v", store.ErrUnknown, err)
	}
	if a.Runs, err = Unfinished(ctx, s, jobs...); err != nil {
		return Activity{}, err
	}
	for _, r := range records.Namespace.Value.Requests {
		if r.OpenAt(records.Now) && slices.Contains(jobs, r.Job) && findRun(a.Runs, r.Job, r.Slot) == nil {
			a.Requests = append(a.Requests, r)
		}
	}
	return a, nil
}

// ErrAccepted is the refusal to withdraw a request that an instance has bound.
const ErrAccepted = Refusal("an instance has already accepted the request for a manual run, so it cannot be withdrawn; stop the job again when that run has started")

// WithdrawWaiting makes sure that a request leads to no run, or returns [ErrAccepted].
func (o Operator) WithdrawWaiting(ctx context.Context, r control.Request) error {
	switch r, err := o.Withdraw(ctx, r.Job, r.ID); {
	case err != nil:
		return err
	case r.Outcome == "", r.Outcome == control.Started, r.Outcome == control.Unknown:
		return ErrAccepted
	}
	return nil
}

// StopResult is what [Operator.Stop] has done.
type StopResult struct {
	Withdrawn int  // requests
	Stopped   int  // runs
	Directly  bool // a run was ended in the store while its handler may still be running
}

// Stop withdraws the requests and then cancels the runs of one job, which the caller has just read;
// see [Operator.CancelRuns]. In the opposite order, the end of a run would let a request start.
//
// The error is a [Refusal] if nothing was changed because the job is idle or its run has just ended.
// If only a part was done, the error matches [store.ErrUnknown].
func (o Operator) Stop(ctx context.Context, a Activity) (res StopResult, err error) {
	total := len(a.Requests) + len(a.Runs)
	if total == 0 && a.RequestsErr == nil {
		return res, Refusal("the job has no unfinished run")
	}
	err = a.RequestsErr
	fail := func(e error) {
		if severity(e) > severity(err) {
			err = e
		}
	}
	for _, r := range a.Requests {
		if e := o.WithdrawWaiting(ctx, r); e != nil {
			fail(e)
		} else {
			res.Withdrawn++
		}
	}
	for _, r := range o.CancelRuns(ctx, a.Runs) {
		switch {
		case r.Err != nil:
			fail(r.Err)
		case !r.Stopped:
			fail(Refusal("the run of slot " + utcText(r.Run.Slot) + " has just ended or was taken over; check whether the job is still running and try again"))
		default:
			res.Stopped++
			res.Directly = res.Directly || r.Fallback != "" && r.Fallback != NoLease
		}
	}
	if err != nil && res.Withdrawn+res.Stopped > 0 && !errors.Is(err, store.ErrUnknown) {
		// Use %v, because the class of err applies to one part only.
		err = fmt.Errorf("%w: %s: %v", store.ErrUnknown, res.describe(a), err)
	}
	return res, err
}

// severity ranks the errors of the parts of an action. The highest describes the whole action.
func severity(err error) int {
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrRefused):
		return 1
	case !store.IsUnknown(err):
		return 2
	}
	return 3
}

func (r StopResult) describe(a Activity) string {
	text := fmt.Sprintf("%d of %d runs were stopped", r.Stopped, len(a.Runs))
	if r.Withdrawn > 0 {
		text += ", and the waiting request was withdrawn"
	}
	return text
}

// Close ends a run that no instance holds, so that it is not taken over.
func (o Operator) Close(ctx context.Context, run store.UnfinishedRun) CancelResult {
	closed, err := store.EndRun(ctx, o.Store, run, o.Who, store.ClosedBy+o.String())
	return CancelResult{Run: run, Stopped: closed, Err: err}
}
