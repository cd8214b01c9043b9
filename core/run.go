package core

import (
	"context"
	"log/slog"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Handler executes a run. It must return promptly when its context is cancelled; [context.Cause]
// then returns [ErrLost], [ErrUnconfirmed], [ErrTimeout] or [ErrStopped]. It must also be
// idempotent, because a run can be executed more than once. Use run.Job and run.Slot as the
// idempotency key, and run.Token as a fencing token for resources that can check one.
//
// Returning nil ends the run as succeeded. Returning an error ends it as failed, and a failed run
// is not retried. After cancellation with [ErrStopped], an error hands the run over to another
// instance instead, unless MaxAttempts is 1. A panic is recovered and ends the run as failed.
type Handler func(ctx context.Context, run Run) error

// Run describes one attempt to execute a slot of a job. It is plain data.
type Run struct {
	Job         string
	Slot        int64     // scheduled time in Unix milliseconds; the same on every attempt and instance
	ScheduledAt time.Time // the slot as a time, in UTC
	Attempt     int       // starts at 1
	// Token is the fencing token, which increases with every grant of the job. It is 0 if the
	// backend does not support fencing.
	Token    store.Token
	Reason   store.Reason // scheduled, catch-up or takeover
	Instance string
	// By names the requester and the reason of a run started with [Scheduler.RunNow]. It is empty
	// for other runs, and after a takeover.
	By string
}

// LogValue groups the run's fields for slog.
func (r Run) LogValue() slog.Value {
	return slog.GroupValue(
		slog.String("job", r.Job),
		slog.Time("slot", r.ScheduledAt),
		slog.Int("attempt", r.Attempt),
		slog.Int64("token", int64(r.Token)),
		slog.String("reason", r.Reason.String()),
	)
}
