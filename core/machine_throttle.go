package core

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/screen"
	"github.com/anarchon-go/anarchon/core/store"
)

// A slow store shows the same slots as open, and the same leases as expired, to every instance. If each
// instance of a large fleet claimed them all, the store would get slower still. Such an instance
// therefore claims a share at a time, and leaves a slow store to the instances that are winning. The share
// is the limit of the claim limiter, so it also covers catch-ups, retries, takeovers and probes.
//
// A claim that is granted, or denied quickly, raises the limit by one. A claim that is denied slowly, or
// that times out, lowers the limit by one, and at the minimum starts a backoff. For example, with 30
// instances, 1,000 due jobs and a store that needs 400 ms for a call:
//
//	0.0 s  A and B read which slots are open.
//	0.4 s  The reads were slow, so each instance sends only 32 claims, and queues the others.
//	0.8 s  A has won. It sends 64 claims, then 128, and so on. B has lost, and backs off for up to 6 s.
//	3.1 s  B reads the slots of its queued claims. All are granted by now, so B drops the claims.
//
// The backoff grows with the fleet and with the store's latency, so only a few instances return within
// the time of one call. Heartbeats and finishes never wait.

// firstShare is the highest limit with which an instance of a large fleet starts a burst of claims.
const firstShare = 128

// inLargeFleet reports whether this instance must expect many others to send the same calls.
func (m *machine) inLargeFleet() bool { return m.canScreen() && m.screen.MayBeCrowded(len(m.jobs)) }

func (m *machine) isBackingOff() bool { return m.backoffEnd != 0 }

// mustQueue reports whether c must wait in its limiter. A large fleet does not multiply manual claims, or
// claims that only collect a grant whose response was lost, so they do not wait for a share.
func (m *machine) mustQueue(c *claim) bool {
	collectsGrant := c.origin == originResend || c.maybeGranted && c.listed.attempt > c.after
	if c.manual != nil || collectsGrant {
		return c.limiter.Full() && !m.inLargeFleet()
	}
	return c.limiter.Full() || m.isBackingOff()
}

// limitNewBurst applies firstShare if c, which is about to be sent, is the first claim of a burst. A short
// jitter leaves no time for the additional round trips.
func (m *machine) limitNewBurst(c *claim) {
	startsBurst := c.limiter.InFlight() == 0 && c.state != claimQueued
	if startsBurst && m.inLargeFleet() && c.job.spec.Timing.Jitter >= screen.MinJitter {
		c.limiter.LowerTo(firstShare)
	}
}

// adaptToClaim adjusts the limits to the response to c.
func (m *machine) adaptToClaim(now instant, c *claim, verdict store.Verdict, err error) {
	took := now.since(c.sent)
	won := err == nil && verdict == store.VerdictWon
	addedToOverload := !won && m.inLargeFleet() && m.health.latency.IsSlow(took)

	switch {
	case addedToOverload && c.limiter.AtMinimum():
		m.startBackoff(now, took)
	case addedToOverload:
		const slow = true
		c.limiter.Adapt(slow)
	case err == nil: // latency reflects the load of the whole store, so adjust both limiters
		slow := took > callTimeout(c.job)/4
		m.claims.Adapt(slow)
		m.failingClaims.Adapt(slow)
	}
}

// adaptToRead adjusts the limits to the duration of the read q. The first slow read starts no backoff,
// because only claims can show whether the store is slow at more than reading.
func (m *machine) adaptToRead(now instant, q *openQuery) {
	took := now.since(q.sent)
	if !m.health.latency.IsSlow(took) {
		m.recall.notBefore = 0
		return
	}
	if q.endsBackoff || !m.inLargeFleet() {
		return
	}

	if q.sentAtMinimum && m.claims.AtMinimum() {
		m.startBackoff(now, took)
	}
	m.claims.LowerToMinimum()
}

// startBackoff holds back the claims for a random time. took is the duration of the slow call. It counts
// as at most a second, so that a fleet of six is back within three seconds of a timeout.
func (m *machine) startBackoff(now instant, took time.Duration) {
	if m.isBackingOff() {
		return
	}

	limit := time.Duration(m.screen.FleetSize()) * min(took, time.Second) / 2
	limit = min(limit, m.recall.leases.min/2, m.recall.maxLates.min/4)
	m.backoffEnd = now.mono.Add(m.randDuration(limit))
	m.claims.LowerToMinimum()
	m.failingClaims.LowerToMinimum()

	// Takeovers wait as standbys, so that polls remove those whose runs are renewed or end.
	for _, c := range m.queuedClaims() {
		if c.origin == originTakeover && !c.maybeGranted && !c.ended {
			m.resumeWatching(now, c)
		}
	}
}

// queuedClaims returns the claims that wait in a limiter. A claim that was queued again can appear twice.
func (m *machine) queuedClaims() []*claim {
	entries := slices.Concat(m.claims.Queued(), m.failingClaims.Queued())
	return slices.DeleteFunc(entries, func(c *claim) bool { return c.ended || c.state != claimQueued })
}

// screenQueuedClaims reads whether the slot of the first queued claims is still open. It ends the backoff
// if there is nothing to read.
func (m *machine) screenQueuedClaims(now instant) {
	q := &openQuery{sent: now, endsBackoff: true}
	for _, c := range m.queuedClaims() {
		fits := len(q.jobs) == 0 || c.slot == q.slot && len(q.jobs) < maxNamesPerRequest
		if fits && c.canBeScreened() {
			q.slot = c.slot
			q.jobs = append(q.jobs, c.job)
		}
	}
	if len(q.jobs) == 0 {
		m.endBackoff(now)
		return
	}

	slices.SortFunc(q.jobs, compareNames)
	q.jobs = slices.Compact(q.jobs)
	m.backoffEnd = never
	m.emit(action{kind: doOpenSlots, open: q, timeout: m.sharedCallTimeout()})
}

// canBeScreened reports whether c is queued, and is unnecessary if a read shows its slot as granted.
func (c *claim) canBeScreened() bool {
	isForScheduledSlot := !c.fromStandby() && c.manual == nil && !c.isRetry()
	return c.state == claimQueued && isForScheduledSlot && !c.maybeGranted
}

// dropGrantedClaims handles the response to the read of screenQueuedClaims. If no slot was open, the
// next claims are read too.
func (m *machine) dropGrantedClaims(now instant, q *openQuery, isOpen func(job string) bool) {
	dropped := 0
	for _, j := range q.jobs {
		c, isClaim := j.stateOf(q.slot).(*claim)
		if isClaim && c.canBeScreened() && !isOpen(j.spec.Name) {
			m.recordLostSlot(now, j, q.slot)
			m.endRun(c)
			dropped++
		}
	}

	took := now.since(q.sent)
	switch {
	case dropped == len(q.jobs):
		m.screenQueuedClaims(now)
	case dropped > 0 && m.health.latency.IsSlow(took): // other instances are claiming the rest
		m.backoffEnd = 0
		m.startBackoff(now, took)
	default:
		m.endBackoff(now)
	}
}

func (m *machine) endBackoff(now instant) {
	m.backoffEnd = 0
	m.dispatchQueuedClaims(now)
}

const (
	// After a recall that took longer than slowRecall, an instance of a large fleet spends at most one
	// part in recallSpacing of its time on recalls.
	slowRecall    = 500 * time.Millisecond
	recallSpacing = 8
)

// spaceRecalls delays the recall that follows a slow one, unless a quick read ends the delay. The delay
// must not let a renewed lease appear expired, or the copy of the namespace record become stale.
func (m *machine) spaceRecalls() {
	s := &m.recall
	if s.took > slowRecall && m.canScreen() && m.screen.IsCrowded() {
		s.notBefore = s.sent.mono.Add(min(recallSpacing*s.took, s.leases.min/2, m.sweepInterval()))
	}
}
