package machine

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
)

// This file checks that a grant whose response was lost does not cost the run.

// checkLostGrant verifies that the claim c, which has the verdict Exhausted, does not count the attempt a
// as a crash, if a's handler never started and its holder could have collected the grant.
//
// A fresh seed can fail here by a coincidence: with a short Lease, a commit ends after the wait of
// unrenewed.go or just before its end, and the holder's next sweep comes too late.
func (l *simLedger) checkLostGrant(a *simAttempt, c *simCall) {
	holder := a.proc
	if !a.isOpen || a.handlerStarted || holder.dead || holder.stopping {
		return
	}

	v, claimant := holder.jobs[l.no], c.p.jobs[l.no]
	waitIsOver := c.p != holder && !claimant.mustWaitFor(a, c)
	switch {
	case a.expiredEarly(),
		a.wasUnexpected(),
		v.wasRemovedSince(a),
		v.hasNewerSlot(a.run),
		v.isExpiredRetry(a),
		waitIsOver && a.holderWasDisconnected(),
		waitIsOver && claimant.sawNoFailure(a, c):
		return
	}

	l.fail(ruleLostGrant, a.run.slot,
		"%s's claim ends the run as exhausted, although %s is alive and has not started attempt %d",
		c.p.name, holder.name, a.number)
}

// unrenewedWait returns how long after its lease has expired an unrenewed last attempt stays open.
func (v *simJobView) unrenewedWait() time.Duration {
	return min(8*v.spec.Timing.Lease, 4*time.Minute)
}

// mustWaitFor reports whether the process had to leave the last attempt a to its holder when it sent c.
//
// Limit: unrenewed.go, a standby judges by its own settings, and the next slot ends the wait.
func (v *simJobView) mustWaitFor(a *simAttempt, c *simCall) bool {
	t, s := &v.spec.Timing, v.p.world.store
	settingsAgree := a.run.counted >= t.MaxAttempts && a.length <= t.Lease.Milliseconds()
	if a.confirmed || !settingsAgree || s.wentBackSince(a.at) {
		return false
	}

	next := v.next(a.run.slot)
	nextSlotIsNear := next != noSlot && kernel.Elapsed(next, c.sentMillis) <= t.Lease
	return !nextSlotIsNear && kernel.Elapsed(s.now(), a.end) < v.unrenewedWait()-time.Second
}

// latestWaitEnd returns the true time until which the process may leave the attempt a to its holder, or 0.
//
// Limit: "A slow store is not a crash". In unrenewedWaitEnd, the token shows whether a lease was renewed.
func (v *simJobView) latestWaitEnd(a *simAttempt) int64 {
	t := &v.spec.Timing
	wasRenewed := kernel.Elapsed(a.end, int64(a.token)) > t.Lease+t.Heartbeat/4
	if !a.isOpen || wasRenewed || a.proc == v.p || a.run.counted < t.MaxAttempts {
		return 0
	}

	w := v.p.world
	left := time.Duration(a.endTrue(w)-w.now) + v.unrenewedWait()
	if next := v.next(a.run.slot); next != noSlot {
		left = min(left, kernel.Elapsed(next, v.p.instant().Millis())-t.Lease)
	}
	return w.now + int64(left)
}

// wasUnexpected reports whether the store granted a to the network's duplicate of a claim that it had denied.
//
// Limit: a lost grant can cost an attempt. After the denial, the process has no reason to keep the claim's id.
func (a *simAttempt) wasUnexpected() bool { return a.followsDenial }

// holderWasDisconnected reports whether a fault of the holder's own node or calls has overlapped the
// time in which it could collect a: the last lease, and the sweep that finds the grant.
//
// Limit: a lost grant can cost an attempt, if the holder's own faults outlast the wait of unrenewed.go.
func (a *simAttempt) holderWasDisconnected() bool {
	p, n := a.proc, a.proc.node
	if n.paused || n.partition != 0 || p.hasOwnFaultyCall() {
		return true
	}

	needed := time.Duration(a.length)*time.Millisecond + p.sweepPeriod()
	decidedAt := p.world.now - p.world.store.backdatedBy
	return max(n.ownFaultAt, n.settledAt) > decidedAt-int64(needed)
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
