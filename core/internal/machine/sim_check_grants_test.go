package machine

import (
	"slices"
	"time"
)

// This file checks that a grant whose response was lost does not cost the run.

// checkLostGrant verifies that the claim c, which has the verdict Exhausted, does not count the attempt a
// as a crash, if a's handler never started and its holder could have collected the grant.
//
// A fresh seed can fail here by a coincidence: an instance whose clock is minutes ahead drops a claim
// that was refused as early, and a copy of that claim arrives when the slot is due.
func (l *simLedger) checkLostGrant(a *simAttempt, c *simCall) {
	holder := a.proc
	if !a.isOpen || a.handlerStarted || holder.dead || holder.stopping {
		return
	}

	v := holder.jobs[l.no]
	switch {
	case a.holderWasDisconnected(),
		a.expiredEarly(),
		v.wasRemovedSince(a),
		v.hasNewerSlot(a.run),
		v.isExpiredRetry(a),
		c.p != holder && c.p.jobs[l.no].sawNoFailure(a, c):
		return
	}

	l.fail(ruleLostGrant, a.run.slot,
		"%s's claim ends the run as exhausted, although %s is alive and has not started attempt %d",
		c.p.name, holder.name, a.number)
}

// holderWasDisconnected reports whether a fault of the holder's own node or calls has overlapped the
// time in which it could collect a: the last lease, and the sweep that finds the grant.
//
// Limit: outage.go, the grace does not cover a holder's own faults.
func (a *simAttempt) holderWasDisconnected() bool {
	p, n := a.proc, a.proc.node
	if n.paused || n.partition != 0 || p.hasOwnFaultyCall() {
		return true
	}

	needed := time.Duration(a.length)*time.Millisecond + p.sweepPeriod()
	return max(n.ownFaultAt, n.settledAt) > p.world.now-int64(needed)
}

// hasOwnFaultyCall reports whether the network has lost or delayed a call that is still in flight.
func (p *simProcess) hasOwnFaultyCall() bool {
	return slices.ContainsFunc(p.calls, func(c *simCall) bool { return c.faulty && !c.metOutage })
}

// expiredEarly reports whether the store's clock has jumped forward since a was granted.
//
// Limit: "Requirements on the store", leases may expire early.
func (a *simAttempt) expiredEarly() bool { return a.storeClockJumped }

// wasRemovedSince reports whether the process has removed the job since it claimed a, and so has dropped
// the claim's id.
//
// Limit: a lost grant counts as a held run.
func (v *simJobView) wasRemovedSince(a *simAttempt) bool {
	return v.absent || v.p.checks.sent[a.id] < v.addedAgainAt
}

// hasNewerSlot reports whether a newer slot than r's is due or granted, so that r is no longer owed.
//
// Limit: "Which slots run", slots are not queued.
func (v *simJobView) hasNewerSlot(r *simRun) bool {
	return max(v.prev(v.p.instant().Millis()), v.ledger.newest) > r.slot
}

// isExpiredRetry reports whether a is the first attempt of a retry whose limit has passed on the process's clock.
//
// Limit: guarantee 6, a retry is limited by RetryFor.
func (v *simJobView) isExpiredRetry(a *simAttempt) bool {
	window, isRetry := v.ledger.retryWindows[a.id]
	return isRetry && v.p.instant().Millis() >= window.limit
}

// failedRecently reports whether a call of the process has failed within the length of a holder's grace.
func (v *simJobView) failedRecently() bool {
	failedAt := v.p.checks.failedMono
	policy := jobPolicy{Timing: v.spec.Timing}
	grace := policy.callTimeout() + policy.Timing.Heartbeat/2
	return failedAt != 0 && v.p.node.mono()-failedAt < int64(grace)
}

// recordBlocked records the processes whose last claim of the job has failed during the commit of the
// grant a, if a's lease has expired meanwhile.
func (l *simLedger) recordBlocked(a *simAttempt) {
	w := l.world
	if a.live(w.store.clockAt(w.now)) {
		return
	}

	decidedAt := w.now - w.store.backdatedBy
	for _, n := range w.nodes {
		if n.proc != nil && n.proc.jobs[l.no].claimFailedAt > decidedAt {
			a.blocked = append(a.blocked, n.proc.jobs[l.no])
		}
	}
}

// sawNoFailure reports whether the process had no reason to give the holder of a a grace before it sent
// the takeover c, because none of its own calls had failed recently, or behind the commit of a.
//
// Limit: "An outage is not a crash", another instance did not notice the outage.
func (v *simJobView) sawNoFailure(a *simAttempt, c *simCall) bool {
	gaveGrace := a.at <= v.probedAt && v.probedAt <= c.sent
	return !gaveGrace && !c.followsFailure && !slices.Contains(a.blocked, v)
}
