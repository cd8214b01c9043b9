package core

import "time"

// An outage is not a crash. While the store is unavailable to all instances, every lease expires,
// although the holders are healthy. An instance that has seen such an outage therefore gives a
// holder time to renew or finish, before it takes the run over or closes it by claiming a newer slot.

// blackout is the latest period in which the store responded to no call, in monotonic time. An
// outage of writes alone is not one; see probeState.
type blackout struct {
	from  int64
	until int64 // never while the blackout lasts; 0 if there has been none
}

// blackoutMergeGap is the longest recovery that does not end a blackout, as happens in a failover.
const blackoutMergeGap = 5 * time.Second

// begin records that the store has responded to no call since one that was sent at the given time.
func (b *blackout) begin(sent instant) {
	if b.until == 0 || b.until < sent.mono-int64(blackoutMergeGap) {
		b.from = sent.mono
	}
	b.until = never
}

func (b *blackout) lasts() bool { return b.until == never }

// end records a response of the store.
func (b *blackout) end(now instant) {
	if b.lasts() {
		b.until = now.mono
	}
}

// holderGrace is the time that the holder of a watched run gets after a blackout. Each expiry of the
// lease has at most one grace after a blackout and one after a probe, so that an unreliable
// connection cannot postpone a takeover indefinitely.
type holderGrace struct {
	leaseExpiry int64 // in monotonic time; 0 if no other instance holds the run, as after a handover
	until       int64 // monotonic time at which the grace ends; 0 if it has not been granted
	probe       probeState
}

// probeState tracks the probe that follows a failed takeover. A store that serves reads but refuses
// writes, as a standby does before its promotion, keeps the holder from renewing too. The takeover is
// therefore repeated without naming the attempt that it follows, which the store never grants. The
// response shows that the store accepts writes again, and the holder's grace starts then.
type probeState uint8

const (
	probeUnused probeState = iota
	probePending
	probeAnswered
)

// requireProbe records that the store has refused a takeover, or would probably do so.
func (g *holderGrace) requireProbe() {
	if g.probe == probeUnused && g.leaseExpiry != 0 {
		g.probe = probePending
	}
}

// claimDenied starts the grace if the claim was a probe.
func (g *holderGrace) claimDenied(now instant, j *job) {
	if g.probe == probePending {
		g.probe, g.until = probeAnswered, now.mono+int64(graceOf(j))
	}
}

// graceOf returns the length of the grace. The holder needs up to one call timeout to notice that the
// store is back, and retries within half a heartbeat.
func graceOf(j *job) time.Duration { return callTimeout(j) + j.spec.Timing.Heartbeat/2 }

// recordLease records what the store has reported about the lease.
func (g *holderGrace) recordLease(now instant, expiry int64) {
	if g.leaseExpiry = expiry; expiry > max(now.mono, g.until) {
		g.until, g.probe = 0, probeUnused // the holder has renewed the lease
	}
}

// awaitsHolder reports whether the lease of the watched run r may have expired only because of a
// blackout.
func (m *machine) awaitsHolder(now instant, r *runBase) bool {
	g, b := &r.grace, &m.health.blackout
	switch {
	case g.leaseExpiry == 0 || now.mono < g.leaseExpiry:
		return false
	case g.until != 0:
	case b.until == 0 || g.leaseExpiry < b.from:
		return false
	case b.lasts():
		return true
	case g.leaseExpiry >= b.until+int64(graceOf(r.job)): // an old blackout must not use up the grace
		return false
	default:
		g.until = b.until + int64(graceOf(r.job))
		if g.probe == probePending { // the takeover failed because of the blackout
			g.probe = probeUnused
		}
	}
	left := time.Duration(g.until - now.mono)
	if 0 < left && left <= r.job.spec.Timing.Heartbeat && m.health.inOutage {
		g.requireProbe() // the store is only partly back, so the holder has had no chance yet
	}
	return left > 0
}

// maxDeadlineMargin is how long before its deadline a claim stops waiting for a holder, at most.
const maxDeadlineMargin = 500 * time.Millisecond

// holdForHolders reports whether c must wait, because its grant would close an older run whose
// holder may be healthy. That holder may be this instance, with a lease that it could not renew yet.
func (m *machine) holdForHolders(now instant, c *claim) bool {
	if c.manual != nil || c.fromStandby() || !m.closesHealthyRun(now, c) {
		return false
	}
	delay := takeoverRetryDelay(c.job)
	left := elapsed(c.deadline, now.ms()) - min(delay, maxDeadlineMargin)
	if left <= time.Millisecond {
		c.checked = c.checked || !c.isCatchUp() // no time is left for the check either
		return false
	}
	c.state = claimBackoff
	c.checked = c.checked && !c.isCatchUp() // a holder that returns may show that its run overlapped the slot
	m.retryClaimAfter(now, c, min(delay, left))
	return true
}

func (m *machine) closesHealthyRun(now instant, c *claim) bool {
	for _, p := range c.job.runStates() {
		a, held := p.(*attempt)
		switch {
		case p.base().slot >= c.slot, c.job.wasClosedByNewerSlot(p.base().slot):
		case held && a.phase == phaseRunning && a.cause == nil && a.leaseLeft(now) <= 0 && m.shouldRenew(a),
			!held && m.awaitsHolder(now, p.base()):
			return true
		}
	}
	return false
}
