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
