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

// Handler executes a run. It must watch its context, which is cancelled with a
// cause ([ErrLost], [ErrUnconfirmed], [ErrTimeout] or [ErrStopped]; see
// context.Cause), and it must be idempotent: a run can be executed more than
// once. Job and Slot are the key of the work, Token is the fencing token for
// stores that can check one.
//
// Returning nil ends the run as success, an error as failed: a failed run is
// not tried again. After [ErrStopped] an error hands the run over instead, unless
// MaxAttempts is 1. A panic is recovered and ends the run as failed.
type Handler func(ctx context.Context, run Run) error

// Run is one attempt to execute a slot of a job. It is plain data.
type Run struct {
	Job         string
	Slot        int64     // planned time, Unix milliseconds: the same on every attempt and instance
	ScheduledAt time.Time // the slot as a time, in UTC
	Attempt     int       // from 1
	// Token is greater for each later grant of the job; 0 where the backend
	// can't fence.
	Token    store.Token
	Reason   store.Reason // scheduled, catch-up or takeover
	Instance string
	// By is who asked for the run by [Scheduler.RunNow], and why; empty for others, and once
	// another instance has taken it over.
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

// execution is a handler that runs, and once it has returned, the machine's input.
type execution struct {
	driver  *driver
	of      *attempt
	handler Handler
	what    Run
	ctx     context.Context
	cancel  context.CancelCauseFunc
	err     error // what the handler returned
}

// execute runs the handler of an attempt on a goroutine of its own. Its context is ended by the
// machine alone.
func (d *driver) execute(a *attempt) {
	e := &execution{driver: d, of: a, handler: a.job.spec.Handler, what: d.m.describe(a)}
	e.ctx, e.cancel = context.WithCancelCause(d.values)
	a.execution = e
	go e.run()
}

func (e *execution) run() {
	returned := false
	defer func() {
		if !returned { // it called Goexit, and the answer must be given all the same
			e.err = &PanicError{}
		}
		e.driver.inbox.put(e)
	}()
	e.err = settle(invoke(e.ctx, e.handler, e.what))
	returned = true
}

func (e *execution) apply(m *machine, now instant) {
	e.cancel(nil)
	e.of.execution = nil
	m.handlerReturned(now, e.of, e.err)
}

// invoke calls a handler and turns a panic into an error.
func invoke(ctx context.Context, h Handler, r Run) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &PanicError{Value: v, Stack: debug.Stack()}
		}
	}()
	return h(ctx, r)
}

// handlerError is what a handler returned, with everything asked of it that its
// own code answers: an error's methods may panic (a nil pointer in an error
// interface) or take long, and neither may happen where leases are renewed.
type handlerError struct {
	err      error
	text     string
	timedOut bool // it says so itself
}

func (e *handlerError) Error() string { return e.text }

// Unwrap lets a callback look for its own errors.
func (e *handlerError) Unwrap() error { return e.err }

// settle asks a handler's error what the machine needs to know. An error that
// panics when asked is a panic of the handler.
func settle(err error) (settled error) {
	if err == nil {
		return nil
	}
	defer func() {
		if v := recover(); v != nil {
			p := &PanicError{Value: fmt.Sprintf("%T that panics when asked for its text: %s", err, textOf(v)), Stack: debug.Stack()}
			p.text = p.Error()
			settled = p
		}
	}()
	if p, ok := err.(*PanicError); ok { // nil, perhaps: a handler may return one of its own
		return &PanicError{Value: p.Value, Stack: p.Stack, text: p.Error()}
	}
	return &handlerError{err: err, text: err.Error(), timedOut: errors.Is(err, ErrTimeout)}
}
