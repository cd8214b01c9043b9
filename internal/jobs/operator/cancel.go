package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

const (
	// DefaultAckTimeout is how long [Operator.Cancel] waits for an acknowledgement by default.
	DefaultAckTimeout = 20 * time.Second

	ackPollInterval = 250 * time.Millisecond
	// lastPollTimeout bounds the check for acknowledgements after the caller's context has ended.
	lastPollTimeout = time.Second
)

// ErrUnacknowledged means that the caller's context ended while a stored cancellation was waiting
// for its acknowledgement. It matches [store.ErrUnknown].
var ErrUnacknowledged = fmt.Errorf("%w: the cancellation is stored, but no instance has acknowledged it yet; "+
	"check whether the run has ended, or repeat the request", store.ErrUnknown)

// Fallback is the reason why a run was finished in the store without its holder's cooperation. The
// job is then free while the handler may still be running. The text completes "because".
type Fallback string

const (
	NoLease           Fallback = "no instance holds the run"
	NoRecords         Fallback = "the store keeps no control records"
	DamagedRecord     Fallback = "the control record of the namespace is damaged"
	NoDefinition      Fallback = "no instance has registered the job"
	NoSpace           Fallback = "too many cancellations are pending"
	NoAcknowledgement Fallback = "no instance acknowledged the cancellation in time"
)

// CancelResult is the result of cancelling one run.
type CancelResult struct {
	Run store.UnfinishedRun // as it was last seen
	// Stopped is true if an instance has cancelled the handler or the run was finished directly, or
	// if a peer closed the run while its cancellation was stored. It is false if the run ended in
	// another way or, with a Fallback, was taken over.
	Stopped        bool
	AcknowledgedBy string   // the instance that has cancelled the handler; empty with a Fallback
	Fallback       Fallback // empty unless the run was ended in the store without its holder
	// EndedByItself is true if the run succeeded or failed before an instance acknowledged the cancellation.
	EndedByItself bool
	Err           error
}

// pending reports whether the cancellation is stored and awaits its acknowledgement. Err is preset
// during that time, so that the result is already correct if the caller's context ends.
func (r *CancelResult) pending() bool { return r.Err == ErrUnacknowledged }

// Cancel asks the holder of a run to cancel the handler, and waits for the acknowledgement. The
// holder keeps the job until the handler returns. For each [Fallback] reason, Cancel instead
// finishes the run as interrupted, which a holder notices at its next heartbeat.
func (o Operator) Cancel(ctx context.Context, run store.UnfinishedRun) (CancelResult, error) {
	res := o.CancelRuns(ctx, []store.UnfinishedRun{run})[0]
	return res, res.Err
}

// CancelRuns is like [Operator.Cancel] for several runs, and waits for all of them together. It
// returns one result per run, in the same order.
func (o Operator) CancelRuns(ctx context.Context, runs []store.UnfinishedRun) []CancelResult {
	results := make([]CancelResult, len(runs))
	if err := o.Validate(); err != nil {
		for i, run := range runs {
			results[i] = CancelResult{Run: run, Err: err}
		}
		return results
	}

	var all, held []*CancelResult
	for i, run := range runs {
		results[i].Run = run
		all = append(all, &results[i])
		if IsHeld(run) {
			held = append(held, &results[i])
		} else {
			results[i].Fallback = NoLease
		}
	}

	if err := o.storeCancellations(ctx, held); err != nil {
		for _, r := range held {
			switch {
			case errors.Is(err, store.ErrUnsupported):
				r.Fallback = NoRecords
				r.Err = nil
			case isDamaged(err):
				r.Fallback = DamagedRecord
				r.Err = nil
			default:
				r.Fallback = ""
				r.Err = err
			}
		}
	}

	// Runs without a stored cancellation must not wait for the acknowledgements of the others.
	pending := slices.DeleteFunc(held, func(r *CancelResult) bool { return !r.pending() })
	direct := slices.DeleteFunc(all, func(r *CancelResult) bool { return r.Fallback == "" })
	forEachRun(direct, func(r *CancelResult) { o.finishDirectly(ctx, r) })

	if o.OnWait != nil && len(pending) > 0 {
		o.OnWait()
	}
	o.awaitAcknowledgements(ctx, pending)

	// Finish the runs that got a Fallback during the wait.
	forEachRun(pending, func(r *CancelResult) {
		if r.Stopped {
			return
		}

		o.finishDirectly(ctx, r)
		if r.Fallback != "" && !r.Stopped && r.Err == nil {
			o.resolveEndedRun(ctx, r) // a peer may have closed the run since the last poll
		}

		if r.Err != nil && !store.IsUnknown(r.Err) {
			r.Err = fmt.Errorf("%w: %v", ErrUnacknowledged, r.Err) // %v, because the cancellation remains stored
		}
	})
	return results
}

// forEachRun calls end for each result, concurrently for different jobs. The runs of one job are
// ended in sequence, because ending a released run claims its job.
func forEachRun(results []*CancelResult, end func(*CancelResult)) {
	byJob := map[string][]*CancelResult{}
	for _, r := range results {
		byJob[r.Run.Job] = append(byJob[r.Run.Job], r)
	}

	jobs := jobsOf(results)
	new(window).forEach(len(jobs), func(i int) (mayGrow bool) {
		mayGrow = true
		for _, r := range byJob[jobs[i]] {
			end(r)
			mayGrow = mayGrow && r.Err == nil
		}
		return mayGrow
	})
}

// IsHeld reports whether an instance holds the run, which has then neither crashed nor been handed over.
func IsHeld(run store.UnfinishedRun) bool { return run.Open && run.Left > 0 }

// finishDirectly finishes the run in the store if r has a Fallback.
func (o Operator) finishDirectly(ctx context.Context, r *CancelResult) {
	if r.Fallback != "" {
		r.Stopped, r.Err = EndRun(ctx, o.Store, r.Run, o.holderForEnding(r.Run), control.StoppedBy+o.String())
	}
}

// storeCancellations stores a cancellation for each run and marks its result as pending, or sets
// its Fallback. It also drops the cancellations of runs that have ended.
func (o Operator) storeCancellations(ctx context.Context, results []*CancelResult) error {
	if len(results) == 0 {
		return nil
	}

	snapshot, err := Read(ctx, o.Store, jobsOf(results)...)
	if err != nil {
		return err
	}
	ended, err := o.endedCancellations(ctx, snapshot.Namespace.Value.Cancellations)
	if err != nil {
		return err
	}

	_, err = o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		n.Cancellations = slices.DeleteFunc(n.Cancellations, func(c control.Cancellation) bool {
			return ended.Cancellation(c.Job, c.Slot) != nil
		})

		isFull := false
		for _, r := range results {
			r.Fallback = ""
			r.Err = nil

			cancellation := control.Cancellation{Job: r.Run.Job, Slot: r.Run.Slot, Who: o.Who, Why: o.Why, At: now}
			switch {
			case snapshot.Jobs[r.Run.Job].Value.Definition == nil:
				r.Fallback = NoDefinition
			case n.Cancellation(r.Run.Job, r.Run.Slot) != nil:
				r.Err = ErrUnacknowledged
			case isFull || !n.AddCancellation(cancellation):
				isFull = true // each further attempt would encode the whole record
				r.Fallback = NoSpace
			default:
				r.Err = ErrUnacknowledged
			}
		}
		return nil
	})
	return err
}

// endedCancellations returns a record with those of the cancellations whose runs have ended. It omits
// a cancellation that the holder of a closed run has yet to receive.
func (o Operator) endedCancellations(ctx context.Context, all []control.Cancellation) (ended control.Namespace, err error) {
	if len(all) == 0 {
		return ended, nil
	}

	var jobs []string
	for _, c := range all {
		jobs = append(jobs, c.Job)
	}
	ans, err := o.Store.Unfinished(ctx, store.UnfinishedRequest{Jobs: distinct(jobs)})
	if err != nil {
		return ended, err
	}

	needed := make([]bool, len(all))
	forEach(len(all), func(i int) {
		c := all[i]
		needed[i] = findRun(ans.Runs, c.Job, c.Slot) != nil
		if !needed[i] && c.AcknowledgedBy == "" {
			last, err := o.readLastAttempt(ctx, c.Job, c.Slot)
			needed[i] = err != nil || wasClosedByPeer(last)
		}
	})

	for i, c := range all {
		if !needed[i] {
			ended.Cancellations = append(ended.Cancellations, c)
		}
	}
	return ended, nil
}

// awaitAcknowledgements polls until no result is pending or ctx ends. After the timeout, it gives
// the pending results a Fallback.
func (o Operator) awaitAcknowledgements(ctx context.Context, results []*CancelResult) {
	deadline := time.Now().Add(cmp.Or(o.AckTimeout, DefaultAckTimeout))
	pending := slices.Clone(results)
	for len(pending) > 0 && time.Now().Before(deadline) {
		if wait.For(ctx, min(ackPollInterval, time.Until(deadline))) != nil {
			// The caller may be the cancelled handler itself, whose instance is about to acknowledge.
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastPollTimeout)
			_ = wait.For(last, ackPollInterval)
			o.pollAcknowledgements(last, pending)
			cancel()
			return
		}

		// A poll that hangs must not postpone the fallback for long.
		poll, cancel := context.WithDeadline(ctx, deadline.Add(lastPollTimeout))
		o.pollAcknowledgements(poll, pending)
		cancel()
		pending = slices.DeleteFunc(pending, func(r *CancelResult) bool { return !r.pending() })
	}

	for _, r := range pending {
		r.Fallback = NoAcknowledgement
		r.Err = nil
	}
}

// pollAcknowledgements updates pending results from the store. A failed read leaves them pending.
func (o Operator) pollAcknowledgements(ctx context.Context, pending []*CancelResult) {
	// Read the runs first, so that a run that is acknowledged and ends between the two reads does
	// not appear to have ended by itself.
	unfinished, err := o.Store.Unfinished(ctx, store.UnfinishedRequest{Jobs: jobsOf(pending)})
	if err != nil {
		return
	}
	snapshot, err := Read(ctx, o.Store)
	if err != nil {
		return
	}

	for _, r := range pending {
		run := findRun(unfinished.Runs, r.Run.Job, r.Run.Slot)
		if run != nil {
			r.Run = *run
		}

		switch c := snapshot.Namespace.Value.Cancellation(r.Run.Job, r.Run.Slot); {
		case run != nil && !IsHeld(*run):
			r.Fallback = NoLease
			r.Err = nil
		case c != nil && c.AcknowledgedBy != "":
			r.Stopped = true
			r.AcknowledgedBy = c.AcknowledgedBy
			r.Err = nil
		case run == nil:
			o.resolveEndedRun(ctx, r)
		}
	}
}

// resolveEndedRun uses the history to decide whether a run that ended without an acknowledgement
// was stopped. A handler can return before its instance has written the acknowledgement. A run
// that a peer has closed is stopped too, because its holder receives the cancellation on reconnecting.
func (o Operator) resolveEndedRun(ctx context.Context, r *CancelResult) {
	last, err := o.readLastAttempt(ctx, r.Run.Job, r.Run.Slot)
	if err != nil {
		return
	}

	r.Err = nil
	switch {
	case wasClosedByPeer(last):
		r.Stopped = true
		r.Fallback = NoLease
	case r.Fallback == "" && wasStoppedByOperator(last):
		r.Stopped = true
		r.AcknowledgedBy = NameRun(last.Slot, last.Instance).Holder
	case last != nil:
		r.EndedByItself = last.Status == store.StatusSuccess || last.Status == store.StatusFailed
	}
}

// wasStoppedByOperator reports whether the attempt, which may be nil, ended because of a cancellation.
func wasStoppedByOperator(a *store.Attempt) bool {
	return a != nil && a.Status == store.StatusInterrupted && strings.HasPrefix(a.Error, control.StoppedBy)
}

// readLastAttempt returns the newest attempt of a run, or nil if the recent history has none.
func (o Operator) readLastAttempt(ctx context.Context, job string, slot int64) (*store.Attempt, error) {
	ans, err := o.Store.History(ctx, store.HistoryRequest{Job: job, Limit: 100})
	last := control.Find(ans.Attempts, func(a store.Attempt) bool { return a.Slot == slot })
	return last, ignoreUnsupported(err)
}

// wasClosedByPeer reports whether a claim ended the attempt after its lease. A finish would have left
// an error text.
func wasClosedByPeer(a *store.Attempt) bool {
	interrupted := a != nil && a.Status == store.StatusInterrupted
	return interrupted && !a.HandedOver && a.Error == ""
}

func findRun(runs []store.UnfinishedRun, job string, slot int64) *store.UnfinishedRun {
	return control.Find(runs, func(r store.UnfinishedRun) bool { return r.Job == job && r.Slot == slot })
}

func jobsOf(results []*CancelResult) []string {
	var jobs []string
	for _, r := range results {
		jobs = append(jobs, r.Run.Job)
	}
	return distinct(jobs)
}
