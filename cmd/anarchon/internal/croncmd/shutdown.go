package croncmd

import (
	"context"
	"sync"
	"time"
)

// exitMargin is how long a shutdown waits for a process after SIGKILL was due.
const exitMargin = time.Second

// finishShutdown waits for the background work of commands and for the commands of the hooks, after
// the scheduler has stopped. grace is done at graceEnd. The wait is bounded even if a process cannot
// be killed.
func (d *cronDaemon) finishShutdown(grace context.Context, graceEnd time.Time) {
	maxKillDelay := defaultKillDelay
	for _, job := range d.jobs {
		maxKillDelay = max(maxKillDelay, killDelay(job))
	}
	deadline := graceEnd.Add(maxKillDelay + killMargin)

	var waits sync.WaitGroup
	drain := func() { d.runner.Drain(grace) }
	waits.Go(func() { awaitUntil(deadline, drain) })
	for _, h := range d.hooks {
		waits.Go(func() { h.finish(deadline.Add(exitMargin)) }) // the scheduler reports a stuck run at the deadline
	}
	waits.Wait()
}

// awaitUntil calls wait, and returns when wait has returned or the deadline has passed.
func awaitUntil(deadline time.Time, wait func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()

	select {
	case <-done:
	case <-time.After(time.Until(deadline)):
	}
}
