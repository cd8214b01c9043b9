package core

import "github.com/anarchon-go/anarchon/core/store"

// slotDue starts a claim when a slot's jitter has elapsed. If several slots are due, it claims only
// the newest and reports the others as skipped.
func (m *machine) slotDue(now instant, j *job) {
	slot, ms := j.slot, now.ms()
	following := m.nextSlot(j, slot)
	if following != noSlot && ms >= following {
		newest := max(m.prevSlot(j, ms), following)
		reason := SkipSuperseded
		if elapsed(ms, slot) > j.spec.Timing.MaxLate {
			reason = SkipLate
		}
		m.emitEvent(Skipped{Job: j.spec.Name, Slot: slot, Last: max(m.prevSlot(j, newest-1), slot), Reason: reason, By: elapsed(ms, slot)})
		slot, following = newest, m.nextSlot(j, newest)
	}
	m.abandonOlderClaims(now, j, slot)
	m.scheduleSlot(j, following)
	if by := elapsed(ms, slot); by > j.spec.Timing.MaxLate {
		m.emitEvent(Skipped{Job: j.spec.Name, Slot: slot, Last: slot, Reason: SkipLate, By: by})
		m.catchUpLateSlot(now, j, slot)
		return
	}
	if j.stateOf(slot) != nil {
		return // already watched, or claimed by catch-up
	}
	until := slot + j.spec.Timing.MaxLate.Milliseconds()
	if j.slot != noSlot {
		until = min(until, j.slot)
	}
	m.startClaim(now, j, slot, store.ReasonScheduled, until)
}

// markMissed makes a slot that this instance could not claim in time a candidate for catch-up,
// which is checked after the next successful sweep.
func (j *job) markMissed(now instant, slot int64) {
	if p := j.ensureExtra(); p.outageSlot < slot || p.outageSlot > now.ms() { // a slot in the future was recorded while the clock was ahead
		p.outageSlot = slot
	}
	j.extra.storeBehindSlot = false
	j.needsCatchUp = j.spec.Timing.CatchUp > 0
}

// catchUpLateSlot starts the catch-up check for a slot that passed MaxLate while the process was
// stalled or its host was suspended, as a restart would.
func (m *machine) catchUpLateSlot(now instant, j *job, slot int64) {
	if elapsed(now.ms(), slot) < j.spec.Timing.CatchUp {
		j.markMissed(now, slot)
		m.recall.sweepNow(now)
	}
}
