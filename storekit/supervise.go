package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// ErrCrashLoop is in the error of a call while the plugin is [StateBroken].
var ErrCrashLoop = errors.New("the plugin dies again and again")

// open makes the first start. Unlike a later one it is not repeated.
func (c *Client) open(asked context.Context) error {
	ctx, cancel := c.startContext(asked)
	defer cancel()
	err := c.start(ctx)
	if errors.Is(err, store.ErrAway) && c.spec.StartWithoutStore && asked.Err() == nil {
		c.mu.Lock()
		c.lastErr = err
		c.mu.Unlock()
	} else if err != nil {
		if errors.Is(asked.Err(), context.Canceled) {
			reason := context.Cause(asked)
			err = wire.Saying("its start was stopped: "+reason.Error(), context.Canceled, reason)
			c.log.say(slog.LevelInfo, err.Error())
		}
		err = fmt.Errorf("plugin %s (%s): %w", c.name, c.shown, err)
		c.beginClose()
		c.endLife(errClosed)
		c.end(err)
		return err
	}
	c.supervisor.Go(func() { c.supervise(err) })
	return nil
}

func (c *Client) startContext(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := c.spec.StartTimeout
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the start may take %s", store.FormatDuration(timeout)))
}

// start launches a process and makes it the plugin's.
func (c *Client) start(ctx context.Context) error {
	c.mu.Lock()
	failures := c.breaker.failures
	c.setState(StateStarting)
	c.mu.Unlock()
	begin := time.Now()
	c.emit(Starting{begin, failures})
	g, err := c.launch(ctx)
	if err != nil {
		return err
	}
	c.mu.Lock()
	if c.gen == nil { // until now its store was away: the plugin never failed
		c.breaker.failures = 0
	}
	c.gen = g
	c.setState(StateReady)
	c.mu.Unlock()
	level := slog.LevelDebug
	if failures > 0 {
		level = slog.LevelInfo
	}
	pid, took := g.proc.pid(), g.born.Sub(begin)
	c.log.say(level, "the plugin runs", "pid", pid, "version", g.info.Version, "took", took)
	c.emit(Ready{g.born, pid, g.info.Version, took})
	return nil
}

// While a store was never there:
const (
	longestAway = 5 * time.Second // between two tries to reach it
	remindAway  = 5 * time.Minute // between two warnings
)

// setState changes the state and wakes whoever waits for a change. c.mu is held.
func (c *Client) setState(s State) {
	c.state = s
	close(c.changed)
	c.changed = make(chan struct{})
}

// supervise keeps the plugin running until Close begins. It does not wait for the
// next call: heartbeats of running jobs must find a plugin. err is that of the last start.
func (c *Client) supervise(err error) {
	for c.closing.Err() == nil {
		down := Down{Err: err}
		if g := c.current(); err == nil {
			select {
			case <-g.proc.done:
			case <-c.closing.Done():
				return
			}
			down = Down{PID: g.proc.cmd.Process.Pid, Ran: g.proc.endedAt.Sub(g.born), Err: errors.New(g.proc.obituary())}
			g.destroy()
		}
		if closedWithin(c.down(down), c.closing.Done()) {
			return
		}
		ctx, cancel := c.startContext(c.closing)
		err = c.start(ctx)
		cancel()
	}
}

// down notes that the plugin ended or could not be started, and returns the pause
// before the next start.
func (c *Client) down(d Down) time.Duration {
	state, level := StateBackoff, slog.LevelWarn
	c.mu.Lock()
	d.At, d.Pause = time.Now(), c.breaker.failed(d.Ran)
	d.Failures = c.breaker.failures
	switch {
	case c.gen == nil: // it is not the plugin that fails
		d.Pause = min(d.Pause, longestAway)
		// That a store has come and refuses the password is news; that it is still away is not.
		if errors.Is(d.Err, store.ErrAway) == errors.Is(c.lastErr, store.ErrAway) && d.At.Sub(c.toldAway) < remindAway {
			level = slog.LevelDebug
		} else {
			c.toldAway = d.At
		}
	case c.breaker.broken():
		state, level, d.Broken = StateBroken, slog.LevelError, true
	}
	c.lastErr = d.Err
	c.setState(state)
	c.mu.Unlock()
	c.log.say(level, "the plugin is down and is started again", "after", d.Pause, "failures", d.Failures, "broken", d.Broken, "error", d.Err)
	c.emit(d)
	return d.Pause
}

const (
	// slowAfter is how long a call may stay without an answer until the plugin's
	// health is asked.
	slowAfter = time.Second
	// healthTimeout is the time in which a plugin must answer if it lives. It is
	// generous: a machine that swaps is no reason to kill.
	healthTimeout = 5 * time.Second
)

// probe asks a plugin that leaves a call without an answer if it still serves any,
// and kills it if not: another is started then. The plugin's process may be
// stopped or deadlocked; a store that is slow or away is no reason.
func (c *Client) probe(g *generation) {
	if g.proc.here || !g.probing.CompareAndSwap(false, true) {
		return
	}
	go func() {
		defer g.probing.Store(false)
		ctx, cancel := context.WithTimeout(c.life, c.healthTimeout)
		defer cancel()
		_, _, err := rpcHealth.call(ctx, g, &pb.HealthRequest{})
		if status.Code(err) != codes.DeadlineExceeded || c.life.Err() != nil || c.spec.Debug {
			return
		}
		pid := g.proc.pid()
		g.log.queue.say(slog.LevelError, "the plugin hangs and is killed", "silent", c.healthTimeout, "pid", pid)
		c.emit(Hung{time.Now(), pid, c.healthTimeout})
		g.proc.killFor(fmt.Sprintf("it hung, with no answer to a health check within %v, and was killed", c.healthTimeout))
	}()
}
