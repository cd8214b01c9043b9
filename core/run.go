package core

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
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

// execution is a running handler. After the handler returns, it is the input that delivers the
// result to the machine.
type execution struct {
	driver  *driver
	attempt *attempt
	handler Handler
	info    Run
	ctx     context.Context
	cancel  context.CancelCauseFunc
	err     error // what the handler returned
}

// startHandler runs an attempt's handler on a new goroutine. Only the machine cancels the handler's
// context.
func (d *driver) startHandler(a *attempt) {
	e := &execution{driver: d, attempt: a, handler: a.job.spec.Handler, info: d.m.publicRun(a)}
	e.ctx, e.cancel = context.WithCancelCause(d.handlerCtx)
	a.execution = e
	go e.run()
}

func (e *execution) run() {
	returned := false
	defer func() {
		if !returned { // the handler called runtime.Goexit; the machine still needs a result
			e.err = &PanicError{}
		}
		e.driver.inbox.put(e)
	}()
	e.err = snapshotError(callHandler(e.ctx, e.handler, e.info))
	returned = true
}

func (e *execution) apply(m *machine, now instant) {
	e.cancel(nil)
	e.attempt.execution = nil
	m.handlerReturned(now, e.attempt, e.err)
}

// callHandler calls a handler and turns a panic into an error.
func callHandler(ctx context.Context, h Handler, r Run) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &PanicError{Value: v, Stack: debug.Stack()}
		}
	}()
	return h(ctx, r)
}

// handlerError is a snapshot of the error that a handler returned. The error's methods are user
// code that may be slow or panic (on a nil pointer, for example), so they must not be called on the
// goroutine that renews leases.
type handlerError struct {
	err      error
	text     string
	timedOut bool // err matches ErrTimeout
}

func (e *handlerError) Error() string { return e.text }

// Unwrap lets an OnEvent callback match the handler's own errors.
func (e *handlerError) Unwrap() error { return e.err }

// snapshotError calls the methods of a handler's error and stores the results for the machine. A
// panic in one of the methods is treated as a panic of the handler.
func snapshotError(err error) (snapshot error) {
	if err == nil {
		return nil
	}
	defer func() {
		if v := recover(); v != nil {
			p := &PanicError{Value: fmt.Sprintf("returned a %T whose methods panic: %s", err, panicText(v)), Stack: debug.Stack()}
			p.text = p.Error()
			snapshot = p
		}
	}()
	if p, ok := err.(*PanicError); ok { // p may be nil, because a handler can return its own *PanicError
		return &PanicError{Value: p.Value, Stack: p.Stack, text: p.Error()}
	}
	return &handlerError{err: err, text: err.Error(), timedOut: errors.Is(err, ErrTimeout)}
}
