package core

import "time"

// blockingWarningDelay is how long a run must keep its job's slots from starting before its holder logs
// a warning. A handler that hangs renews its lease indefinitely, and each skipped slot is only logged as
// information, so the hang would otherwise be silent. A slow handler looks the same, which is why the
// instance does nothing else about it.
const blockingWarningDelay = time.Hour

// watchBlockingRun handles a slot that was skipped because of an overlap. If the overlapping run executes
// here, the first such slot starts the timer of the run's only warning.
func (d *driver) watchBlockingRun(job string) {
	e := d.newestExecutions[job]
	if e == nil || e.blockingTimer != nil {
		return
	}

	e.blockingTimer = time.AfterFunc(blockingWarningDelay, func() {
		if e.ctx.Err() == nil { // a cancelled handler is reported as Stuck instead
			d.events.put(runBlocksJob{e.info})
		}
	})
}

// unwatchBlockingRun handles the return of e's handler.
func (d *driver) unwatchBlockingRun(e *execution) {
	if e.blockingTimer != nil {
		e.blockingTimer.Stop()
	}
	if d.newestExecutions[e.info.Job] == e {
		delete(d.newestExecutions, e.info.Job)
	}
}
