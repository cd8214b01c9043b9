package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// ErrNotRequested is the result for the jobs that a [Batch] did not reach.
var ErrNotRequested = fmt.Errorf("%w: the run was not requested", store.ErrNotApplied)

// ErrBatchWithdrawn is the result for the job at which a [Batch] noticed that another operator has
// withdrawn one of its requests. It matches [ErrNotRequested].
var ErrBatchWithdrawn = fmt.Errorf("%w, because an earlier request was withdrawn", ErrNotRequested)

// Skipped is the reason why a [Batch] leaves a job alone. The text completes "because".
type Skipped string

const (
	SkippedPaused    Skipped = "it is paused"
	SkippedRequested Skipped = "a manual run is already requested or has started"
	SkippedRepeated  Skipped = "a repeat of the slot is already requested or has started"
	SkippedRetried   Skipped = "a retry of the slot is in progress or has succeeded"
)

func (s Skipped) Error() string { return "skipped, because " + string(s) }

// Batch repeats one slot of each of many jobs. The namespace record holds only a limited number of
// requests, so a batch submits further requests as earlier runs end. It stops submitting when
// another operator withdraws one of its requests, because a stop cannot reach the remaining ones.
type Batch struct {
	Operator Operator
	Parse    ScheduleParser
	// Timeout is how long each request may wait, and how long the batch waits for room while none of
	// its runs starts. 0 means [control.DefaultExpiry].
	Timeout time.Duration
	// Report is called once for each request. The error may be a [Skipped] or [ErrNotRequested].
	Report func(req TriggerRequest, run StartedRun, err error)
	// OnFull, if not nil, is called when requests first have to wait for room.
	OnFull func(remaining int)

	progress batchProgress // of one call of Submit or Run
}

// batchProgress holds the ID of each job's request that a batch has stored and not withdrawn itself.
type batchProgress struct{ ids map[string]int64 }

// admit is the [admitFunc] of a batch. It returns a [Skipped] if the batch must leave the job alone
// because of what another operator has done, possibly after viewedAt. The batch never uses the room
// that a withdrawal has freed.
func (p *batchProgress) admit(req TriggerRequest, runs *JobRuns, n *control.Namespace, viewedAt, now int64) error {
	state := &runs.State
	open := n.OpenRequest(req.Job, now)
	isPaused := state.Pause.Stands(now) || n.Pause.For(req.Job).Stands(now)
	isOwnWithdrawn := func(r control.Request) bool { return r.Outcome == control.Withdrawn && p.ids[r.Job] == r.ID }

	switch {
	case open != nil && open.Rerun == req.Rerun, req.refuseDuplicate(runs.Manual(n), viewedAt) != nil:
		return SkippedRepeated
	case isPaused && !req.Named:
		return SkippedPaused
	case open != nil, state.Last.ByHand && control.RanAt(state.Last) > viewedAt:
		return SkippedRequested
	case IsRetried(state, req.Rerun):
		return SkippedRetried
	case slices.ContainsFunc(n.Requests, isOwnWithdrawn):
		return ErrBatchWithdrawn
	case !n.HasRoomForBatch(now):
		return notApplied{control.ErrRecordFull}
	}
	return nil
}

// Submit stores the requests, and reports each with a zero run as soon as it is stored. It waits
// for room until the given time.
func (b Batch) Submit(ctx context.Context, queue []TriggerRequest, until time.Time) {
	b.progress.ids = map[string]int64{}
	for len(queue) > 0 && time.Now().Before(until) && ctx.Err() == nil {
		_, err := b.trigger(ctx, queue[0])
		if lacksRoom(err) {
			_ = wait.For(ctx, triggerPollInterval) // the loop's condition handles cancellation
			continue
		}

		b.Report(queue[0], StartedRun{}, err)
		queue = queue[1:]
		if endsBatch(err) {
			break
		}
	}
	b.abandon(queue)
}

// batchEntry is a stored request whose run has not started yet.
type batchEntry struct {
	req TriggerRequest
	Triggered
	deadline time.Time
}

// Run stores the requests, and reports each when its run has started or cannot. When ctx ends, Run
// withdraws the requests that are waiting.
func (b Batch) Run(ctx context.Context, queue []TriggerRequest) {
	timeout := cmp.Or(b.Timeout, control.DefaultExpiry)
	b.progress.ids = map[string]int64{}

	var open []batchEntry
	giveUpAt := time.Now().Add(timeout) // when the queue is abandoned; zero after an error that ends the batch
	for len(queue)+len(open) > 0 && ctx.Err() == nil {
		// Try to submit the next request.
		submitted := false
		if len(queue) > 0 {
			req := queue[0]
			t, err := b.trigger(ctx, req)
			if ctx.Err() != nil && errors.Is(err, store.ErrNotApplied) {
				break // req is reported with the rest of the queue
			}

			submitted = !lacksRoom(err)
			switch {
			case !submitted:
				if b.OnFull != nil {
					b.OnFull(len(queue))
					b.OnFull = nil
				}
			case err == nil:
				open = append(open, batchEntry{req: req, Triggered: t, deadline: time.Now().Add(timeout)})
				queue = queue[1:]
			default:
				b.Report(req, StartedRun{}, err)
				queue = queue[1:]
				if endsBatch(err) {
					giveUpAt = time.Time{}
				}
			}
		}

		if !submitted && wait.For(ctx, triggerPollInterval) != nil {
			break
		}

		// Poll after every submission too, because the next one may drop a request whose run has ended.
		var started bool
		open, started = b.poll(ctx, open)
		if started && !giveUpAt.IsZero() {
			giveUpAt = time.Now().Add(timeout)
		}
		if !time.Now().Before(giveUpAt) {
			b.abandon(queue)
			queue = nil
		}
	}

	b.withdraw(ctx, open)
	b.abandon(queue)
}

func (b Batch) trigger(ctx context.Context, req TriggerRequest) (Triggered, error) {
	req.Expiry = b.Timeout
	req.batch = &b.progress

	t, err := Trigger(ctx, b.Operator, req, b.Parse)
	if err == nil {
		b.progress.ids[req.Job] = t.Request.ID
	}
	return t, err
}

// lacksRoom reports whether a request can be submitted later. A request that is given the store's
// time is too old only if another one was made and dropped within the same millisecond.
func lacksRoom(err error) bool {
	return errors.Is(err, control.ErrRecordFull) || errors.Is(err, control.ErrRequestTooOld)
}

// endsBatch reports whether err is a failure of the store, which every further request would meet.
func endsBatch(err error) bool {
	_, skipped := errors.AsType[Skipped](err)
	concernsOneJob := skipped || errors.Is(err, ErrRefused) || errors.Is(err, store.ErrInvalid)
	return err != nil && !concernsOneJob
}

// poll reports the requests that are closed or have timed out. It returns the others, and whether a
// run has started.
func (b Batch) poll(ctx context.Context, open []batchEntry) (waiting []batchEntry, started bool) {
	if len(open) == 0 {
		return nil, false
	}

	records, readErr := Read(ctx, b.Operator.Store) // the requests remain stored during an outage
	var overdue []batchEntry
	waiting = slices.DeleteFunc(open, func(e batchEntry) bool {
		switch r := records.Namespace.Value.Request(e.Request.Job, e.Request.ID); {
		case readErr == nil && r == nil:
			b.Report(e.req, StartedRun{}, errRequestDropped)
		case readErr == nil && r.Outcome != "":
			run, err := e.outcome(ctx, b.Operator.Store, *r)
			b.Report(e.req, run, err)
			started = started || err == nil
		case time.Now().Before(e.deadline):
			return false
		default:
			overdue = append(overdue, e)
		}
		return true
	})

	b.withdraw(ctx, overdue)
	return waiting, started
}

// withdraw withdraws requests under one timeout, and reports what became of each.
func (b Batch) withdraw(ctx context.Context, entries []batchEntry) {
	interrupted := ctx.Err() != nil
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), withdrawTimeout)
	defer cancel()

	for _, e := range entries {
		delete(b.progress.ids, e.req.Job)
		run, err := e.withdrawWithin(ctx, b.Operator, interrupted)
		b.Report(e.req, run, err)
	}
}

func (b Batch) abandon(queue []TriggerRequest) {
	for _, req := range queue {
		b.Report(req, StartedRun{}, ErrNotRequested)
	}
}
