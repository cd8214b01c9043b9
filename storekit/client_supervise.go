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
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// ErrCrashLoop is wrapped by the error of a call that is made while the plugin is in [StateBroken].
var ErrCrashLoop = errors.New(transient.CrashLoop)

// open starts the plugin for the first time. A failure is not retried, unless the store is
// unavailable and Plugin.StartWithoutStore is set.
func (c *Client) open(parent context.Context) error {
	ctx, cancel := c.startContext(parent)
	defer cancel()

	err := c.start(ctx)
	if errors.Is(err, store.ErrUnavailable) && c.spec.StartWithoutStore && parent.Err() == nil {
		c.mu.Lock()
		c.lastErr = err
		c.mu.Unlock()
	} else if err != nil {
		if errors.Is(parent.Err(), context.Canceled) {
			reason := context.Cause(parent)
			err = wire.WithMessage("startup was canceled: "+reason.Error(), context.Canceled, reason)
			c.log.LogHost(slog.LevelInfo, err.Error())
		}
		err = fmt.Errorf("plugin %s (%s): %w", c.name, c.displayPath, err)

		c.beginClose()
		c.endLife(errClosed)
		c.markClosed(err)
		return err
	}

	if files := c.config.files; len(files) > 0 {
		go c.pollFiles(files)
	}
	c.supervisor.Go(func() { c.supervise(err) })
	return nil
}

func (c *Client) startContext(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := c.spec.StartTimeout
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the start timeout is %s", store.FormatDuration(timeout)))
}

// start launches a process and makes it the current generation.
func (c *Client) start(ctx context.Context) error {
	c.mu.Lock()
	failures := c.breaker.allFailures()
	c.setState(StateStarting)
	c.mu.Unlock()

	begin := time.Now()
	c.emit(Starting{At: begin, Failures: failures})
	g, err := c.launch(ctx)
	if err != nil {
		return err
	}

	c.mu.Lock()
	c.breaker.storeFailures = 0
	c.gen = g
	c.setState(StateReady)
	c.mu.Unlock()

	level := slog.LevelDebug
	if failures > 0 {
		level = slog.LevelInfo
	}
	pid := g.proc.PID()
	took := g.readyAt.Sub(begin)
	c.log.LogHost(level, "plugin started", "pid", pid, "version", g.info.Version, "took", took)
	c.emit(Ready{At: g.readyAt, PID: pid, Version: g.info.Version, Took: took})
	return nil
}

// unavailableWarnInterval is the minimum time between warnings while the store cannot be opened.
const unavailableWarnInterval = 5 * time.Minute

// setState changes the state and wakes the calls that wait for a change. c.mu must be held.
func (c *Client) setState(s State) {
	c.state = s
	close(c.changed)
	c.changed = make(chan struct{})
}

// supervise restarts the plugin whenever it exits, until Close begins. It restarts eagerly instead
// of on the next call, so that heartbeats of running jobs find a ready plugin. err is the result of
// the first start.
func (c *Client) supervise(err error) {
	var startTook time.Duration
	for c.closing.Err() == nil {
		down := Down{Err: err}
		if err == nil {
			g := c.current()
			select {
			case <-g.proc.Done():
			case <-c.closing.Done():
				return
			}

			exit := g.proc.Exit()
			down = Down{PID: exit.PID, Ran: exit.At.Sub(g.readyAt), Err: errors.New(g.proc.DescribeExit())}
			g.destroy()
		}

		delay := c.recordDown(down, startTook)
		if wait.ClosedWithin(delay, c.closing.Done()) {
			return
		}

		begin := time.Now()
		ctx, cancel := c.startContext(c.closing)
		err = c.start(ctx)
		cancel()
		startTook = time.Since(begin)
	}
}

// recordDown records that the plugin exited or failed to start, and returns the delay before the
// next start. startTook is how long the last start lasted.
func (c *Client) recordDown(d Down, startTook time.Duration) time.Duration {
	state := StateBackoff
	level := slog.LevelWarn

	c.mu.Lock()
	d.At = time.Now()
	wasNeverOpened := c.gen == nil
	if wasNeverOpened || errors.Is(d.Err, store.ErrUnavailable) {
		d.Pause = c.breaker.recordStoreFailure(startTook)
		level = c.throttleOpenWarning(d)
	} else {
		d.Pause = c.breaker.recordFailure(d.Ran)
		d.Broken = c.breaker.broken()
	}
	d.Failures = c.breaker.allFailures()

	if d.Broken {
		state = StateBroken
		level = slog.LevelError
	}

	c.lastErr = d.Err
	c.setState(state)
	c.mu.Unlock()

	c.log.LogHost(level, "plugin is down; restarting", "after", d.Pause, "failures", d.Failures, "broken", d.Broken, "error", d.Err)
	c.emit(d)
	return d.Pause
}

// throttleOpenWarning returns the log level for a start that could not open the store. It is a warning
// when the kind of failure changes, for example when the store comes up and rejects the password, and
// otherwise only every unavailableWarnInterval. c.mu must be held.
func (c *Client) throttleOpenWarning(d Down) slog.Level {
	sameKind := errors.Is(d.Err, store.ErrUnavailable) == errors.Is(c.lastErr, store.ErrUnavailable)
	warnedRecently := d.At.Sub(c.lastOpenWarning) < unavailableWarnInterval
	if sameKind && warnedRecently {
		return slog.LevelDebug
	}

	c.lastOpenWarning = d.At
	return slog.LevelWarn
}

const (
	// slowAfter is how long a call may be in flight before the host sends a health check.
	slowAfter = time.Second
	// healthTimeout is how long a plugin has to respond to a health check. It is generous so that a
	// plugin is not killed just because the machine is swapping.
	healthTimeout = 5 * time.Second
)

// checkHealth sends a health check in the background and kills the plugin if it does not respond,
// which triggers a restart. This detects a frozen process. A slow or unavailable store does not
// fail the check, and neither does a deadlock within the backend.
func (c *Client) checkHealth(g *generation) {
	if g.proc.InProcess() || !g.probing.CompareAndSwap(false, true) {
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

		pid := g.proc.PID()
		g.log.LogHost(slog.LevelError, "killing unresponsive plugin", "silent", c.healthTimeout, "pid", pid)
		c.emit(Hung{At: time.Now(), PID: pid, Silent: c.healthTimeout})
		g.proc.KillFor(fmt.Sprintf("it hung, with no answer to a health check within %v, and was killed", c.healthTimeout))
	}()
}
