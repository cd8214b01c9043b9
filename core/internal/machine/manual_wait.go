package machine

import (
	"cmp"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// A RunNow call that cannot be decided yet is deferred. It has no claim, so it delays no takeover, and
// RunNow evaluates it again after every input and timer.

// deferRunNow makes a RunNow call wait for the catch-up check of its job, because the manual run
// would supersede a missed slot. The check takes only a few store calls, unless the store fails.
func (m *Machine) deferRunNow(now Instant, req *RunNowCall) {
	if err := m.health.Err(); err != nil {
		m.reply(req, fmt.Errorf("%w: cannot check whether the job has a missed slot: %v", store.ErrNotApplied, err))
		return
	}

	m.deferredRunNowCalls = append(m.deferredRunNowCalls, req)
	m.recall.sweepSoon(now)
}

func (m *Machine) resumeRunNowCalls(now Instant) {
	deferred := m.deferredRunNowCalls
	m.deferredRunNowCalls = nil
	for _, req := range deferred {
		m.RunNow(now, req)
	}
}

// awaitSweep defers a call for slot until the job's unfinished runs are known. Only a sweep that was
// sent after the call can fail it, because the store may have recovered since an earlier failure.
func (m *Machine) awaitSweep(now Instant, req *RunNowCall, slot int64) {
	recall := &m.recall
	req.Slot = slot
	req.sweep = cmp.Or(req.sweep, recall.sweeps+1)
	req.precedesFirstSweep = recall.firstAnswer == 0

	if recall.inFlight == recallNone {
		if recall.sweeps >= req.sweep {
			m.reply(req, m.runsUnknownError())
			return
		}

		// A caller's retries must not use up triesInDoubt.
		due := now.Mono
		if m.isInOutage() {
			recall.triesInDoubt = triesAfterOutage + 1 // this sweep is extra, even if the outage ends before it is sent
		} else if recall.tries > 0 {
			due = recall.sweepAt // only recalls fail, so keep their backoff
		}
		recall.sweepBy(due)
	}
	m.deferredRunNowCalls = append(m.deferredRunNowCalls, req)
}

// runsUnknownError returns errRunsUnknown with the store's error, if there is one.
func (m *Machine) runsUnknownError() error {
	cause := cmp.Or(m.health.Reads.Err, m.health.Err())
	if cause == nil {
		return errRunsUnknown
	}

	// Use %v, not %w: no claim was sent, so the error must not match ErrUnknown.
	return fmt.Errorf("%w: %v", errRunsUnknown, cause)
}

// isAwaitedSinceStart reports whether the endangered run p waits for its holder because of this
// instance's start, and not because of a later outage. Such a run has most likely crashed.
func (m *Machine) isAwaitedSinceStart(now Instant, p runState) bool {
	_, isHeld := p.(*Attempt)
	hasFailedSinceStart := m.health.FailedAt > m.recall.firstAnswer
	return !isHeld && (!hasFailedSinceStart || m.mayHaveMissedOutage(now, p.base()))
}

// awaitTakeover defers a call for slot until the older run is held again or has ended, for about one
// Lease at most. A claim that waited in holderGate would precede the takeover, and close that run.
func (m *Machine) awaitTakeover(now Instant, req *RunNowCall, slot int64, older *runBase) {
	req.Slot = slot
	req.takeoverDeadline = cmp.Or(req.takeoverDeadline, now.Mono.Add(older.job.spec.Timing.Lease))

	isPaused := m.control.PausesTakeover(older.controlRun(), older.byHand)
	if isPaused || now.Mono >= req.takeoverDeadline {
		m.reply(req, takeoverPendingError(older))
		return
	}
	m.deferredRunNowCalls = append(m.deferredRunNowCalls, req)
}

// takeoverPendingError returns the error for a manual run that would close r.
func takeoverPendingError(r *runBase) error {
	return Refusedf("the run of slot %s is waiting for a takeover, or to be closed if it has no attempts left, "+
		"and a new run must not start before that; resume the job if it is paused, or stop that run first",
		SlotText(r.scheduledSlot()))
}
