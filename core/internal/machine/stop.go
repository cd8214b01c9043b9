package machine

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// finalGrace replaces an unset Options.Grace for a run that no instance would restart. It leaves the
// handler 2 s on a platform that kills the process after 5 s.
const finalGrace = 3 * time.Second

// Stop starts a graceful shutdown. No new claims are sent, and grants that still arrive are
// released. Running handlers are cancelled after Options.Grace and then have StopTimeout to return;
// their leases are renewed until then. The shutdown is complete when ShutdownComplete returns true.
func (m *Machine) Stop(now Instant) {
	m.observeClocks(now)
	if m.stopping {
		return
	}

	m.stopping = true
	m.graceEnd = now.Mono.Add(m.Grace)
	m.supervisedGraceEnd = m.graceEnd // must precede the releases below; see lastSupervisedFinish
	m.sendHeldFinishes(now)

	for _, name := range m.jobNames() {
		j := m.jobs[name]
		m.unschedule(now, j, SkipStopped)
		m.releaseUnstartedGrants(now, j)
		m.flushResults(now, j) // the last try for unrecorded results, unless a handler uses the grace
	}

	switch {
	case m.Grace > 0: // Tick cancels the handlers
	case m.Supervised: // a command has the grace that its daemon was given
		m.cancelAll(now)
	default:
		m.cancelRestartable(now)
	}
}

// ClaimWithdrawn replaces ClaimAnswered for a DoClaim action that the driver has not sent before Stop. The
// grant of a claim that is sent so late could arrive after the shutdown, and never be released.
func (m *Machine) ClaimWithdrawn(c *Claim) {
	c.limiter.Release()
	if !c.ended {
		m.skipClaim(c, skipReasonOrUnknown(c, SkipStopped), 0)
		m.endRun(c)
	}
}

// cancelRestartable cancels the running handlers whose runs another instance can restart, and gives the
// other handlers finalGrace.
func (m *Machine) cancelRestartable(now Instant) {
	m.graceEnd = 0

	for _, a := range m.runningAttempts() {
		switch {
		case a.cause != nil: // already cancelled
		case m.isRestartable(now, a):
			m.stopHandler(now, a)
		default:
			m.graceEnd = now.Mono.Add(finalGrace)
		}
	}
}

func (m *Machine) stopHandler(now Instant, a *Attempt) {
	m.cancelHandler(now, a, ErrStopped)
	a.onTimer(m, now)
}

// isRestartable reports whether a's run would restart if its handler were interrupted now. If not, the
// handler gets finalGrace, and an error that it returns before it is cancelled is a failure.
func (m *Machine) isRestartable(now Instant, a *Attempt) bool {
	allowsTakeover := m.hasLeases() && a.policy.Timing.MaxAttempts > 1
	return allowsTakeover && !a.isSuperseded(now) && !m.mayBeSuperseded(now, a)
}

// mayBeSuperseded reports whether a newer run can have started beside a's. A stopping instance learns
// of no grants, so it assumes that another instance starts the next slot when that slot is due.
func (m *Machine) mayBeSuperseded(now Instant, a *Attempt) bool {
	if a.policy.Timing.Overlap != store.OverlapAllow {
		return false
	}

	next := m.nextSlot(a.job, a.slot)
	return next != noSlot && next <= now.Millis()
}

// handsOverFailure reports whether an error hands a's run over although its handler was not cancelled.
// During a shutdown, the handler may have used the service's context, which has ended. The error need not
// show that: a command returns "signal: killed", and a transaction sql.ErrTxDone.
//
// A run that cannot restart stays failed, so that the failure is reported and can be retried.
func (m *Machine) handsOverFailure(now Instant, a *Attempt) bool {
	serviceHasEnded := m.stopping && !m.Supervised // a crontab's command has no access to that context
	return serviceHasEnded && m.isRestartable(now, a) && !a.isFinal
}

// releaseUnstartedGrants hands over the job's attempts whose handlers have not started. An attempt
// with a heartbeat in flight is left to HeartbeatAnswered.
func (m *Machine) releaseUnstartedGrants(now Instant, j *Job) {
	for _, state := range slices.Backward(j.runStates()) {
		a, granted := state.(*Attempt)
		if granted && a.phase == phaseConfirming && !a.lease.HeartbeatInFlight() {
			m.releaseGrant(now, a, ErrStopped)
		}
	}
}

// skipReasonOrUnknown returns SkipUnknown if c may have been granted, and reason otherwise.
func skipReasonOrUnknown(c *Claim, reason SkipReason) SkipReason {
	if c.maybeGranted {
		return SkipUnknown
	}
	return reason
}

// cancelAll ends the grace period, and cancels every running handler that has not been cancelled yet.
func (m *Machine) cancelAll(now Instant) {
	m.graceEnd = 0

	for _, a := range m.runningAttempts() {
		isCancelled := a.cause != nil
		switch {
		case !isCancelled:
			m.stopHandler(now, a)
		case m.Supervised && a.isStuck() && !a.lease.RenewalStopped():
			// Under anarchon cron, a stuck handler keeps its lease until the shutdown, so give up on it now.
			m.handleStuck(now, a)
			a.onTimer(m, now)
		}
	}
}

// isStuck reports whether a's handler is still running StopTimeout after it was cancelled.
func (a *Attempt) isStuck() bool {
	stopTimeoutPassed := a.cause != nil && a.stuckAt == 0 // cancelHandler sets stuckAt, and handleStuck clears it
	return a.phase == phaseRunning && stopTimeoutPassed
}

// ShutdownComplete reports whether the machine is stopping and has nothing left to do. It does not
// wait for stuck handlers, which StuckRuns lists.
func (m *Machine) ShutdownComplete() bool {
	hasPendingCalls := m.pending > 0 // a claim, an unstarted grant or a finish
	return m.stopping && !hasPendingCalls && !m.awaitsHandler()
}

// awaitsHandler reports whether a running handler still has time to return.
func (m *Machine) awaitsHandler() bool {
	for a := range m.handlers {
		if a.phase == phaseRunning && !a.lease.RenewalStopped() {
			return true
		}
	}
	return false
}

// StuckRuns returns the runs whose handlers did not return in time.
func (m *Machine) StuckRuns() []Run {
	var runs []Run
	for _, a := range m.runningAttempts() {
		runs = append(runs, m.RunInfo(a))
	}
	return runs
}
