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
	m.startClaim(now, j, slot, store.ReasonScheduled, j.claimDeadline(slot+j.spec.Timing.MaxLate.Milliseconds()))
}

// firstSlot returns the slot to schedule for a job that is added at the given time. That includes
// the slot of a one-off job that has just passed, if catch-up would not run it. The slot cannot run
// twice, because the store remembers a grant for longer than MaxLate.
func (m *machine) firstSlot(j *job, at int64) int64 {
	if t := &j.spec.Timing; (t.CatchUp == 0 || t.NoCatchUpWhenNew) && j.isOneOff() {
		if slot := m.prevSlot(j, at); slot > j.newestGranted && elapsed(at, slot) < t.MaxLate {
			return slot
		}
	}
	return m.nextSlot(j, at)
}

// catchUpLateSlot starts the catch-up check for a slot that passed MaxLate because of a stall, a
// suspended host or a slow clock, as a restart would.
func (m *machine) catchUpLateSlot(now instant, j *job, slot int64) {
	m.recheckSlot(j)
	if elapsed(now.ms(), slot) < j.spec.Timing.CatchUp {
		m.recall.sweepNow(now)
	}
}
