package core

import (
	"cmp"
	"errors"
	"math"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// claim is the wish to be granted a run.
type claim struct {
	run
	id     store.ClaimID // made once per wish, sent again unchanged
	reason store.Reason
	after  int    // the attempt that it follows
	holder string // who had that one
	until  int64  // Unix milliseconds: then it is given up; or never

	state    claimState
	sent     instant // the one in flight, or the last one
	tries    int
	lastErr  error
	occupies bool    // counts towards MaxRuns
	unknown  bool    // one with this id may have been granted
	early    bool    // the store's clock has not reached the slot
	given    bool    // given up; only the answer in flight is awaited
	past     bool    // it waited for a place until it was a catch-up, and was not checked
	told     bool    // the slot was reported as skipped
	watched  bool    // made by a standby: the slot had its run, or its skip was told
	rests    int64   // see standby
	hand     *byHand // a person asked for it; else nil

	line *admission[*claim] // where it waits if it is lined, and counts while it is in flight
}

type claimState uint8

const (
	resting  claimState = iota // until its timer
	crowded                    // the same, and MaxRuns handlers run
	checking                   // the history is asked whether overlap skipped the slot
	lined                      // too many claims are in flight
	inFlight
)

func (m *machine) newClaim(j *job, slot int64, reason store.Reason, until int64) *claim {
	return &claim{run: newRun(j, slot), id: m.newID(), reason: reason, until: until}
}

func (c *claim) count(m *machine, by int) {
	m.pending += by
	if c.occupies {
		m.occupied += by
	}
}

// occupy counts a claim towards MaxRuns; vacate ends that.
func (m *machine) occupy(c *claim) {
	if !c.occupies {
		c.occupies = true
		m.occupied++
	}
}

func (m *machine) vacate(c *claim) {
	if c.occupies {
		c.occupies = false
		m.occupied--
	}
}

// askFor begins to ask for a run as a first attempt.
func (m *machine) askFor(now instant, j *job, slot int64, reason store.Reason, until int64) {
	c := m.newClaim(j, slot, reason, until)
	m.begin(c)
	m.sendClaim(now, c)
}

func (m *machine) sendClaim(now instant, c *claim) {
	if !c.occupies && m.full() {
		if c.hand != nil && !c.unknown { // whoever asked can ask elsewhere
			m.replyAll(c, refusedf("this instance runs as many handlers as it may (MaxRuns is %d); wait for one to end, or ask another instance", m.maxRuns))
			m.end(c)
			return
		}
		c.state = crowded
		c.tries++
		m.retryIn(now, c, m.backoff(c.tries, time.Second))
		return
	}
	if c.past && c.job.spec.Timing.Overlap == OverlapSkip {
		c.state = checking
		m.histories.join(c.job)
		m.askHistories(now)
		return
	}
	if c.state != lined {
		c.line = m.lineOf(c.job)
	}
	if c.line.full() {
		if c.state != lined {
			c.state = lined
			c.line.join(c)
		}
		m.retryIn(now, c, longestTimer) // or when it is given up
		return
	}
	m.occupy(c)
	c.state, c.early, c.sent = inFlight, false, now
	c.line.flying++
	m.emit(action{kind: doClaim, claim: c, timeout: callTimeout(c.job)})
}

// lineOf returns where the claims of a job wait. Those that the store is silent about wait
// for each other only: a part of it may be away, and they keep their places for as long as a
// call may take.
func (m *machine) lineOf(j *job) *admission[*claim] {
	if j.silent() {
		return &m.silent
	}
	return &m.claims
}

// callUp sends the claims that there is a place for now.
func (m *machine) callUp(now instant) {
	for _, line := range [...]*admission[*claim]{&m.claims, &m.silent} {
		for {
			c, ok := line.next()
			if !ok {
				break
			}
			if !c.ended && c.state == lined && c.line == line { // else it was settled otherwise
				c.look(m, now)
			}
		}
	}
}

// claimRequest is the question that a doClaim action asks.
func (m *machine) claimRequest(c *claim) store.ClaimRequest {
	t := &c.job.spec.Timing
	maxLate := t.MaxLate
	if c.reason == store.ReasonCatchUp {
		maxLate = t.CatchUp
	}
	instance, early := m.instance, c.job.spec.maxEarly
	if c.hand != nil { // it takes no planned slot away
		instance, early = c.hand.as, maxEarlyCap
	}
	return store.ClaimRequest{
		Job: c.job.spec.Name, Slot: c.slot, ID: c.id, After: c.after,
		Instance: instance, ByHand: c.hand != nil, Reason: c.reason,
		Lease: t.Lease, MaxEarly: early, MaxLate: maxLate,
		Overlap: t.Overlap, MaxAttempts: t.MaxAttempts, HistorySize: t.HistorySize,
		Fingerprint: c.job.fingerprint(), Schedule: c.job.text(),
	}
}

// look sends a claim that waited, or gives it up.
func (c *claim) look(m *machine, now instant) {
	m.timed.remove(c)
	switch {
	case c.reason == store.ReasonTakeover && !m.mayTake(now, &c.run):
		m.giveWay(now, c)
	case c.plannedAgain():
		m.end(c)
	case now.ms() >= c.until && !m.waitOn(now, c):
		m.giveUp(now, c)
	default:
		m.sendClaim(now, c)
	}
}

// plannedAgain reports whether the wall clock went back to before the slot: it will be asked
// for when it is due. One that may have been granted, or that a person waits for, goes on.
func (c *claim) plannedAgain() bool {
	return c.reason != store.ReasonTakeover && !c.unknown && c.hand == nil && c.job.slot != noSlot && c.job.slot <= c.slot
}

// waitOn makes a catch-up of a claim that lacks only a place among MaxRuns. It reports
// whether there is time left for it.
func (m *machine) waitOn(now instant, c *claim) bool {
	if c.state != crowded || c.reason != store.ReasonScheduled || c.unknown || c.early {
		return false
	}
	c.reason, c.past, c.until = store.ReasonCatchUp, true, catchUpUntil(c.job, c.slot)
	return now.ms() < c.until
}

// retry asks again after a backoff, with the same claim id.
func (m *machine) retry(now instant, c *claim) {
	c.tries++
	m.retryIn(now, c, m.backoff(c.tries, c.job.spec.Timing.Heartbeat))
}

func (m *machine) retryIn(now instant, c *claim, d time.Duration) {
	d = min(d, late(c.until, now.ms())) // what is left until then
	m.timed.set(c, now.mono+int64(max(d, time.Millisecond)))
}

// backoff grows from about 100 ms, jittered by half, and never exceeds most: a
// store that comes back must be noticed within about a heartbeat.
func (m *machine) backoff(tries int, most time.Duration) time.Duration {
	d := min(100*time.Millisecond<<min(tries-1, 10), max(most, 50*time.Millisecond))
	return d/2 + time.Duration(m.within(int64(d/2)))
}

// claimAnswered takes the store's answer to a doClaim.
func (m *machine) claimAnswered(now instant, c *claim, ans store.ClaimAnswer, err error) {
	m.observe(now)
	m.heard(now, "claim", c.sent, ans.Now, err)
	c.line.flying--
	if err == nil { // which tells how much the store can take, of both lines
		late := now.since(c.sent) > callTimeout(c.job)/4
		m.claims.answered(late)
		m.silent.answered(late)
	}
	if silent := err != nil; silent != c.job.silent() {
		c.job.remember().silent = silent
	}
	defer m.callUp(now)
	if c.ended {
		return
	}
	c.state = resting
	if err == nil {
		c.job.noteClaim(now, c, &ans)
	}
	if err == nil && ans.Verdict == store.VerdictWon {
		m.granted(now, c, ans)
		return
	}
	if err != nil {
		m.claimFailed(now, c, err)
		return
	}
	m.vacate(c)
	m.noteFingerprint(c.job, ans.Fingerprint)
	m.refused(now, c, ans)
}

func (m *machine) claimFailed(now instant, c *claim, err error) {
	c.lastErr = err
	m.noteRepeats(&c.run, true)
	c.unknown = c.unknown || classify(err).unknown()
	if !c.unknown {
		m.vacate(c) // else it keeps its place: it may have been granted
	}
	switch {
	case m.stopping:
		m.skip(c, unlessUnknown(c, SkipStopped), 0)
		m.end(c)
	case classify(err).invalid():
		m.claimRefused(now, c)
	case c.hand != nil && !c.unknown: // whoever asked can ask again
		m.skip(c, SkipUnreachable, 0)
		m.end(c)
	case c.given || c.job.removed():
		m.giveUp(now, c)
	default:
		m.retry(now, c)
	}
}

// giveUpBefore gives up the claims of slots older than one that is due now, and forgets
// what came of those before: a long outage must not leave one behind for each slot.
func (m *machine) giveUpBefore(now instant, j *job, slot int64) {
	for i := len(j.parts()) - 1; i >= 0; i-- {
		switch p := j.parts()[i].(type) {
		case *standby:
			if p.wish != nil && !m.mayBeGranted(now, p) {
				m.end(p)
			}
		case *claim:
			switch {
			case p.slot >= slot || p.early || p.watched:
			case p.state == inFlight:
				p.given = true // its answer still counts, but it is not asked again
			default:
				m.giveUp(now, p)
			}
		}
	}
}

// giveUp ends a claim that could not be settled in time. One that may have been
// granted is watched: nobody else would know of it until its lease is over.
func (m *machine) giveUp(now instant, c *claim) {
	if c.watched {
		m.watchAgain(now, c)
		return
	}
	reason := SkipUnreachable
	switch {
	case c.unknown:
		reason = SkipUnknown
	case c.job.removed():
		reason = SkipRemoved
	case c.state == crowded || c.state == checking:
		reason = SkipCapacity
	case c.state == lined: // also one that was early before
		c.lastErr = cmp.Or(c.lastErr, errBusy)
	case c.early:
		reason = SkipEarly
	case c.lastErr == nil: // not asked for yet, and a newer slot fell due
		reason = SkipSuperseded
	}
	m.skip(c, reason, 0)
	if c.hand == nil && (reason == SkipUnreachable || reason == SkipUnknown) {
		if p := c.job.remember(); p.missed < c.slot || p.missed > now.ms() { // or the clock was ahead
			p.missed = c.slot
		}
		c.job.past.ahead = false
		c.job.fresh = c.job.spec.Timing.CatchUp > 0 // by the next sweep that is answered
	}
	if c.unknown && m.leases() && !c.job.removed() {
		m.keep(now, c)
		return
	}
	m.end(c)
}

func (m *machine) skip(c *claim, reason SkipReason, by time.Duration) {
	m.tellSkip(c, Skipped{Reason: reason, By: by, Err: c.lastErr})
}

// tellSkip names why a slot is not run here, once.
func (m *machine) tellSkip(c *claim, s Skipped) {
	if c.hand != nil { // nobody planned it, and somebody waits
		m.replyAll(c, whyNot(s))
		return
	}
	if c.watched {
		return
	}
	s.Job, s.Slot, s.Last = c.job.spec.Name, c.slot, c.slot
	m.tell(s)
}

// callTimeout bounds a call about a job: several must fit into a lease.
func callTimeout(j *job) time.Duration {
	return min(max(j.spec.Timing.Lease/3, 250*time.Millisecond), 10*time.Second)
}

const never = math.MaxInt64

var (
	errBusy     = errors.New("the store was busy with the claims of other slots")
	errInTheWay = errors.New("a run of an older slot was in the way, and the store did not take it back in time")
)
