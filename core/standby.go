package core

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// standby is a run that another instance has: this one is its backup.
type standby struct {
	run
	number int     // the attempt that is watched; 0: not known
	holder string  // who has it
	over   int64   // monotonic: when its lease is over as far as we know
	end    int64   // monotonic: when it may be claimed
	since  instant // when it began to be watched
	asked  int64   // monotonic: when the last recall that told of it was sent; 0: none did

	leaseEnd int64 // on the store's clock, as the last recall said; 0: not known
	rests    int64 // monotonic: until then it is not asked for: the job is paused

	// wish is a claim of our own that was given up and may have been granted: nobody said
	// yet that there is such a run. The store will, and if it is ours, the wish is asked for
	// again. Until then there is nothing to ask: it would be a first attempt in the dress of
	// a takeover.
	wish *claim
}

func (b *standby) count(m *machine, by int) {
	if by > 0 {
		m.recall.watched[b] = struct{}{}
	} else {
		delete(m.recall.watched, b)
	}
}

// standBy ends a claim whose run another instance has.
func (m *machine) standBy(now instant, c *claim, number int, holder string, left time.Duration) {
	m.replyAll(c, nil) // it has its run
	if m.stopping || c.job.removed() || !m.leases() {
		m.end(c)
		return
	}
	b := &standby{run: newRun(c.job, c.slot), holder: c.holder, since: now, rests: c.rests}
	m.become(c, b)
	m.watchSoon(now, b)
	m.learn(now, b, number, holder, left)
}

// keep ends a claim that was given up and may have been granted.
func (m *machine) keep(now instant, c *claim) {
	m.replyAll(c, errUnsettled)
	b := &standby{run: newRun(c.job, c.slot), since: now, wish: c}
	m.become(c, b)
	m.watchSoon(now, b)
}

// watch watches a slot of a job, unless this instance has something else to do with it: nil.
func (m *machine) watch(now instant, j *job, slot int64, number int, holder string, left time.Duration) *standby {
	if m.stopping || j.removed() || !m.leases() || !isSlot(slot) {
		return nil
	}
	p := j.find(slot)
	b, watches := p.(*standby)
	switch {
	case watches:
	case p != nil || len(j.parts()) >= mostRuns:
		return nil
	default:
		b = &standby{run: newRun(j, slot), since: now}
		m.begin(b)
		m.watchSoon(now, b)
	}
	m.learn(now, b, max(number, b.number), holder, left)
	return b
}

// mostRuns of a job are watched at once: a store could list millions. The others
// are listed again when these are over.
const mostRuns = 1000

// watchSoon: what was known of a run a moment ago is enough for a heartbeat of its job.
func (m *machine) watchSoon(now instant, b *standby) {
	due := now.mono + int64(b.job.spec.Timing.Heartbeat)
	if len(m.recall.watched) > 1 {
		due = min(due, m.recall.beatAt)
	}
	m.recall.beatAt = due
}

// learn takes what the store says of a watched run.
func (m *machine) learn(now instant, b *standby, number int, holder string, left time.Duration) {
	if b.wish != nil && m.isUs(holder) {
		m.askAgain(now, b)
		return
	}
	left = min(max(left, 0), store.MaxLease) // a store may say anything
	if holder != "" && !m.isUs(holder) && holder != b.holder {
		m.tell(Standby{Job: b.job.spec.Name, Slot: b.slot, Holder: holder, Left: left})
	}
	// Each look draws no delay of its own, or frequent ones would put a takeover off.
	if over := now.mono + int64(left); left > 0 || number != b.number || over < b.over || b.over == 0 {
		b.over, b.end = over, max(over, b.rests)+m.within(int64(takeoverJitter(b.job)))
	}
	b.holder, b.number, b.wish = holder, number, nil
	m.timed.set(b, b.end)
}

// takeoverJitter spreads the backups of a run at its lease's end, so that not
// all of them ask at once.
func takeoverJitter(j *job) time.Duration {
	return min(j.spec.Timing.Lease/20, j.spec.Timing.Heartbeat/2, 500*time.Millisecond)
}

func guessed(p part) bool {
	b, watches := p.(*standby)
	return watches && b.wish != nil
}

// mayBeGranted: a store that stands still has calls waiting, and may answer reads before
// it takes a claim that we gave up. A slot that is to be caught up is asked for anew.
func (m *machine) mayBeGranted(now instant, b *standby) bool {
	j := b.job
	return b.wish != nil && late(now.ms(), b.slot) <= j.spec.Timing.MaxLate+2*store.LateTolerance && !(j.fresh && b.slot == m.missedSlot(now, j))
}

// askAgain asks for what was granted to us while we did not hear it, with the same claim id:
// the same grant is the answer.
func (m *machine) askAgain(now instant, b *standby) {
	c := b.wish
	again := &claim{run: newRun(c.job, c.slot), id: c.id, reason: c.reason, until: never, unknown: true, told: true, watched: true, hand: c.hand}
	m.become(b, again)
	m.sendClaim(now, again)
}

// look asks for a watched run once its lease is over.
func (b *standby) look(m *machine, now instant) {
	if now.mono < b.end {
		m.timed.set(b, b.end)
		return
	}
	if m.full() || !m.mayTake(now, &b.run) || m.stillRuns(&b.run) {
		m.watchLater(now, b)
		return
	}
	c := m.newClaim(b.job, b.slot, store.ReasonTakeover, never)
	c.after, c.holder, c.watched = b.number, b.holder, true
	m.become(b, c)
	m.sendClaim(now, c)
}

// stillRuns: a handler of the run ignores here that it was cancelled. Others may take the run
// over; this instance would begin it beside itself.
func (m *machine) stillRuns(r *run) bool {
	for a := range m.handlers {
		if a.slot == r.slot && a.job.spec.Name == r.job.spec.Name {
			return true
		}
	}
	return false
}

// mayTake: a newer slot that is due and can still be claimed goes first, and one that may
// have been missed, until the store has told; then the store decides.
func (m *machine) mayTake(now instant, r *run) bool {
	j := r.job
	if (j.judging || j.fresh && !j.ahead()) && m.missedSlot(now, j) > r.slot {
		return false
	}
	if ms := now.ms(); j.slot != noSlot && j.slot <= ms && m.prev(j, ms) > r.slot {
		return false // due, and in its jitter or not looked at yet
	}
	for _, p := range j.parts() {
		if c, asks := p.(*claim); asks && c.slot > r.slot && !c.early {
			return false
		}
	}
	return true
}

// giveWay lets a newer slot go before a takeover. One that may have been granted keeps its id
// for later, but not its place among MaxRuns: the slot may need it.
func (m *machine) giveWay(now instant, c *claim) {
	if !c.unknown {
		m.watchAgain(now, c)
		return
	}
	m.vacate(c)
	c.state = resting
	m.retryIn(now, c, lookAgain(c.job))
}

// watchAgain goes back to watching after a claim that was not settled.
func (m *machine) watchAgain(now instant, c *claim) {
	if m.stopping || c.job.removed() {
		m.end(c)
		return
	}
	if c.unknown && c.after == 0 {
		m.keep(now, c)
		return
	}
	b := &standby{run: newRun(c.job, c.slot), number: c.after, holder: c.holder, since: now}
	m.become(c, b)
	m.recall.beatAt = min(m.recall.beatAt, now.mono+int64(b.job.spec.Timing.Heartbeat))
	m.watchLater(now, b)
}

func (m *machine) watchLater(now instant, b *standby) {
	b.end = now.mono + int64(lookAgain(b.job))
	m.timed.set(b, b.end)
}

// lookAgain is after how long a takeover that has to wait is looked at again.
func lookAgain(j *job) time.Duration { return max(j.spec.Timing.Heartbeat/4, 50*time.Millisecond) }
