package connpool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

// ErrAbandoned means that the caller gave up on a call that was sent, so its outcome is unknown.
var ErrAbandoned = errors.New("no response in time")

var (
	errClosed = errors.New("the backend is closed")
	errStale  = errors.New("the connection failed its check") // never leaves this package
)

// NotSentError means that a call got no connection, and therefore had no effect.
type NotSentError struct {
	Err  error // the error of Config.Open or of the context, or both
	Busy int   // the connections that other calls were using when the context ended
}

func (e *NotSentError) Error() string { return e.Err.Error() }
func (e *NotSentError) Unwrap() error { return e.Err }

// Do runs call on a connection and returns its error, or a [*NotSentError].
//
// If ctx ends or Config.Timeout passes while call runs, Do returns an error that matches
// [ErrAbandoned] and the context's error, and call continues under its own context. Therefore call
// must not use memory that the caller uses after an error.
func (p *Pool[C]) Do(ctx context.Context, priority Priority, call func(context.Context, C) error) error {
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Timeout)
	defer cancel()
	for {
		c, err := p.acquire(ctx, priority)
		if err != nil {
			return err
		}
		if err := p.runDetached(ctx, priority, c, call); err != errStale {
			return err
		}
	}
}

// Use is like [Pool.Do], but runs call under ctx alone and waits for it. It is for setup and
// maintenance, which may take longer than Config.Timeout.
func (p *Pool[C]) Use(ctx context.Context, priority Priority, call func(context.Context, C) error) error {
	for {
		c, err := p.acquire(ctx, priority)
		if err != nil {
			return err
		}
		if err := p.run(ctx, priority, c, func() bool { return true }, call); err != errStale {
			return err
		}
	}
}

func (p *Pool[C]) runDetached(ctx context.Context, priority Priority, c *conn[C], call func(context.Context, C) error) error {
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.cfg.Timeout)
	var decided atomic.Bool // set by whichever comes first: sending, or giving up
	done, releases := make(chan func() error, 1), c.releases
	go func() {
		defer cancel()
		defer func() {
			if value := recover(); value != nil { // the host recovers only on the caller's goroutine
				done <- func() error { panic(value) }
			}
		}()
		err := p.run(own, priority, c, func() bool { return !decided.Swap(true) }, call)
		done <- func() error { return err }
	}()
	select {
	case result := <-done:
		return result()
	case <-ctx.Done():
	}
	sent := decided.Swap(true)
	p.update(func(time.Time) {
		if c.releases == releases { // the call has not ended in the meantime
			c.abandoned = true
			p.abandoned[priority]++
		}
	})
	go p.superviseAbandoned(own, cancel, priority, p.awaitSuccess())
	if !sent {
		return &NotSentError{Err: ctx.Err()}
	}
	return fmt.Errorf("%w: %w", ErrAbandoned, ctx.Err())
}

// superviseAbandoned cancels an abandoned call, whose context is own, if the pool is closed or
// stuck, or if the call is a straggler: it keeps calls of its priority from being sent, although
// another call succeeded a while ago. A straggler probably waits for a lock or on a dead connection.
func (p *Pool[C]) superviseAbandoned(own context.Context, cancel context.CancelFunc, priority Priority, success <-chan struct{}) {
	defer cancel()
	var overdue <-chan time.Time
	for !p.isStuck() {
		select {
		case <-time.After(heartbeatWait):
		case <-own.Done():
			return
		case <-p.ctx.Done():
			return
		case <-success:
			success, overdue = nil, time.After(p.stragglerWait())
		case <-overdue:
			if p.isAtLimit(priority) {
				return
			}
			overdue = time.After(p.stragglerWait())
		}
	}
}

// isStuck reports whether no call can succeed until an abandoned call ends: that call has the
// service's only connection, or abandoned calls have all connections and no other can be opened.
func (p *Pool[C]) isStuck() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.maxSize() == 1 || p.openErr != nil && p.hasWaiters() && sum(p.abandoned) == p.size()
}

// awaitSuccess returns a channel that is closed when the next call succeeds.
func (p *Pool[C]) awaitSuccess() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.nextSuccess == nil {
		p.nextSuccess = make(chan struct{})
	}
	return p.nextSuccess
}

// stragglerWait grows with the time that connecting takes, because an interrupted call costs a new
// connection, and an overloaded server may still respond quickly to cheap calls.
func (p *Pool[C]) stragglerWait() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.scale(minStragglerWait), openTimeFactor*p.openTime)
}

func (p *Pool[C]) isAtLimit(priority Priority) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.admits(priority) || p.busy() >= p.maxSize() || p.openErr != nil
}

// run checks c, runs call unless mayStart returns false, and releases c.
func (p *Pool[C]) run(ctx context.Context, priority Priority, c *conn[C], mayStart func() bool, call func(context.Context, C) error) (err error) {
	broken, succeeded, started := true, false, time.Now()
	defer func() { p.release(priority, c, started, broken, succeeded) }()
	if p.cfg.Check != nil && !c.idleSince.IsZero() && !p.cfg.Check(ctx, c.value, time.Since(c.idleSince)) {
		return errStale
	}
	if mayStart() {
		err = call(ctx, c.value)
		succeeded = err == nil
	}
	if broken = err != nil; p.cfg.Broken != nil {
		broken = p.cfg.Broken(c.value, err)
	}
	return err
}

func (p *Pool[C]) acquire(ctx context.Context, priority Priority) (*conn[C], error) {
	if err := ctx.Err(); err != nil {
		return nil, &NotSentError{Err: err}
	}
	w := &waiter[C]{ready: make(chan struct{})}
	p.update(func(now time.Time) {
		w.arrived = now
		p.waiters[priority] = append(p.waiters[priority], w)
	})
	select {
	case <-w.ready:
		if w.err != nil {
			return nil, &NotSentError{Err: w.err}
		}
		return w.conn, nil
	case <-ctx.Done():
	}
	failure := &NotSentError{Err: ctx.Err()}
	p.update(func(now time.Time) {
		p.waiters[priority] = slices.DeleteFunc(p.waiters[priority], func(other *waiter[C]) bool { return other == w })
		if w.conn != nil { // served in the meantime
			p.inUse[priority]--
			p.idle = append(p.idle, w.conn)
		}
		if failure.Busy = p.busy(); p.openErr != nil {
			failure.Err = fmt.Errorf("%w; the last attempt to connect failed: %w", failure.Err, p.openErr)
		}
	})
	return nil, failure
}

func (p *Pool[C]) release(priority Priority, c *conn[C], started time.Time, broken, succeeded bool) {
	// The service's only connection is returned even if calls wait, so that the service gets a turn.
	discard := broken || p.cfg.Lender != nil && p.cfg.Lender.Size == 1
	if discard {
		p.cfg.Close(c.value) // before a replacement is opened, in case the server has no room for both
		defer p.active.Done()
	}
	p.update(func(now time.Time) {
		p.inUse[priority]--
		if c.releases++; c.abandoned {
			c.abandoned = false
			p.abandoned[priority]--
		}
		if succeeded {
			p.recordLatency(priority, now.Sub(started))
		}
		if succeeded && p.nextSuccess != nil {
			close(p.nextSuccess)
			p.nextSuccess = nil
		}
		if !discard {
			c.idleSince = now
			p.idle = append(p.idle, c)
		}
	})
}
