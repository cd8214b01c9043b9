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
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// TriggerRequest describes a manual run that any instance with the job may start.
type TriggerRequest struct {
	Job string
	// ID is the time at which the request was made, in Unix milliseconds, or 0 for the store's
	// current time. Repeating a request with the same ID starts no second run.
	ID     int64
	Rerun  int64         // a past slot for the handler to see; 0 for a plain trigger, see [ResolveRerun]
	Expiry time.Duration // how long the run may wait for an instance; 0 for the default
	// ViewedAt is the store's time when the requester saw the job's state, if a confirmation came in
	// between. It defaults to ID, and then to the current time.
	ViewedAt int64
	// NewSlot makes a plain trigger start a new slot even if a one-off job is overdue.
	NewSlot bool
	// AgainAfter is the stored slot of the newest run that the requester knows of, and wants another run
	// after, or 0. No run up to that slot causes a [DuplicateError] or [ErrRetried].
	AgainAfter int64
	// Named is true if the requester chose the job by name. A [Batch] skips other jobs that are paused.
	Named bool

	batch *batchProgress // nil unless a [Batch] makes the request
}

// viewedAt returns ViewedAt or its default. now is the store's time.
func (r *TriggerRequest) viewedAt(now int64) int64 { return cmp.Or(r.ViewedAt, r.ID, now) }

// Triggered is a manual run that was requested and may not have started yet.
type Triggered struct {
	// Request is the request as it is stored. If the request was a repeat, it may already be closed.
	Request control.Request
	Timeout time.Duration // how long [Triggered.Await] waits

	allowsOverlap bool // a run in progress does not delay the request
}

// Schedule is the part of a job's schedule that [Trigger] needs.
type Schedule interface {
	Next(after time.Time) time.Time
	Prev(at time.Time) time.Time
}

// ScheduleParser parses a stored schedule, and returns nil if this process cannot compute it. Callers
// supply it because the parser is in package core, which imports this package.
type ScheduleParser func(text string) Schedule

// ErrCannotRerun is the error for a re-run of a job whose schedule is unknown, so that the slot cannot be checked.
const ErrCannotRerun = Refusal("a slot can be run again only after an instance has registered the job")

// Trigger requests a manual run and returns without waiting for it. It does not check that the job
// exists. See "The way of one trigger request" in the package comment.
//
// The error matches [store.ErrUnsupported] if the store keeps no control records, and [ErrRefused] if
// the job's state does not allow the run. It may then also match [ErrCannotRerun],
// [ErrRetried], [control.ErrRequestOpen] or a [DuplicateError].
func Trigger(ctx context.Context, op Operator, req TriggerRequest, parse ScheduleParser) (Triggered, error) {
	if err := errors.Join(store.CheckName("job", req.Job), op.Validate()); err != nil {
		return Triggered{}, err
	}

	records, err := Read(ctx, op.Store, req.Job)
	if err != nil {
		return Triggered{}, err
	}

	definition := records.Jobs[req.Job].Value.Definition
	if definition == nil && req.Rerun != 0 {
		return Triggered{}, triggerRefusal{ErrCannotRerun}
	}
	definition = cmp.Or(definition, &control.Definition{})

	req.Rerun, err = ResolveRerun(ctx, op.Store, req, parse, definition.Schedule, records.Now)
	if err != nil {
		return Triggered{}, err
	}

	viewedAt := req.viewedAt(records.Now)
	runs, err := readJobRuns(ctx, op.Store, req, viewedAt)
	if err != nil {
		return Triggered{}, err
	}

	expiry := cmp.Or(req.Expiry, control.DefaultExpiry)
	request := control.Request{Job: req.Job, ID: req.ID, Rerun: req.Rerun, Expires: records.Now + expiry.Milliseconds()}
	request.UnlessRun = req.Rerun != 0 && hadNotRun(&runs.State, req.Rerun, viewedAt)

	admit := func(n *control.Namespace, now int64) error {
		if req.batch != nil {
			return req.batch.admit(req, &runs, n, viewedAt, now)
		}
		if n.OpenRequest(req.Job, now) != nil {
			return nil // Submit refuses the request, and names the open one
		}
		return cmp.Or(req.refuseDuplicate(runs.Manual(n), viewedAt), req.refuseRetried(&runs.State, viewedAt))
	}

	stored, err := op.submit(ctx, request, admit)
	if errors.Is(err, control.ErrRequestOpen) || errors.Is(err, control.ErrRequestTooOld) || errors.Is(err, control.ErrRecordFull) {
		err = triggerRefusal{err}
	}
	return Triggered{Request: stored, Timeout: expiry, allowsOverlap: definition.Overlap == store.OverlapAllow.String()}, err
}

// hadNotRun reports whether the job's state shows that slot had not been granted at the given time.
func hadNotRun(state *store.JobState, slot, at int64) bool {
	last := &state.Last
	grantedLater := last.Slot == slot && last.Attempt == 1 && last.StartedAt > at
	return !state.Granted || state.Newest < slot || grantedLater
}

// overdueSlot returns the slot of a one-off job if it was due and had not run when the requester saw
// the job, and otherwise 0. It does not evaluate whether the slot is still owed, because the instance
// that serves the request may have a longer CatchUp than the stored definition.
func overdueSlot(ctx context.Context, s store.Store, req TriggerRequest, schedule Schedule, now int64) (int64, error) {
	viewedAt := req.viewedAt(now)
	slot := schedule.Prev(store.Time(min(viewedAt, now)))
	if slot.IsZero() {
		return 0, nil
	}

	state, _, err := State(ctx, s, req.Job)
	if err != nil {
		return 0, fmt.Errorf("%w: %v", store.ErrNotApplied, err)
	}
	if !hadNotRun(&state, slot.UnixMilli(), viewedAt) {
		return 0, nil
	}
	return slot.UnixMilli(), nil
}

// ResolveRerun returns the slot that the handler will see, or 0 for a new slot. The requested slot
// must be in the past, and belong to the job's schedule or be in the job's history. Any past slot is
// accepted if the schedule cannot be computed.
//
// A plain trigger of an overdue one-off job resolves to the job's slot. Otherwise an instance would
// catch that slot up and then start the manual run too, with another idempotency key.
//
// Logs and histories also show a re-run under its own time. That time resolves to the slot that the
// re-run repeated, so that the idempotency key stays the same.
func ResolveRerun(ctx context.Context, s store.Store, req TriggerRequest, parse ScheduleParser, scheduleText string, now int64) (int64, error) {
	invalid := &store.InvalidError{Field: "slot", Value: utcText(req.Rerun), Rule: "between 1970 and the store's time, " + utcText(now)}
	requested := store.Time(req.Rerun)
	schedule := parse(scheduleText)
	definition := control.Definition{Schedule: scheduleText}
	switch {
	case req.Rerun == 0 && !req.NewSlot && schedule != nil && definition.IsOneOff():
		return overdueSlot(ctx, s, req, schedule, now)
	case req.Rerun < 0 || req.Rerun > now:
		return 0, invalid
	case req.Rerun == 0 || (schedule != nil && schedule.Prev(requested).Equal(requested)):
		return req.Rerun, nil
	}

	attempts, err := History(ctx, s, req.Job, store.MaxHistory)
	if err != nil {
		return 0, err
	}
	isRequested := func(a store.Attempt) bool { return NameRun(a.Slot, a.Instance).Slot == req.Rerun }
	if schedule == nil || slices.ContainsFunc(attempts, isRequested) {
		return cmp.Or(RepeatedSlot(attempts, req.Rerun), req.Rerun), nil
	}

	// Name both neighbours, because a time in the wrong zone can lie on either side of its slot.
	var neighbours []string
	for _, t := range []time.Time{schedule.Prev(requested), schedule.Next(requested)} {
		if !t.IsZero() && t.UnixMilli() <= now {
			neighbours = append(neighbours, utcText(t.UnixMilli()))
		}
	}
	invalid.Rule = fmt.Sprintf("a slot of the job's history or of its schedule %q", scheduleText)
	if len(neighbours) > 0 {
		invalid.Rule += ", such as " + strings.Join(neighbours, " or ")
	}
	return 0, invalid
}

func utcText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339Nano) }
