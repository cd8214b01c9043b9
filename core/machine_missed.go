package core

import "github.com/anarchon-go/anarchon/internal/control"

// needsMissedReportOnly reports whether a job without catch-up still needs the jobs query, which
// then serves only to emit Missed.
func (m *machine) needsMissedReportOnly(j *job) bool {
	return !j.missedReported && m.supportsJobsQuery && j.spec.Timing.CatchUp == 0 && !j.disabled()
}

// mayMissUnnoticed reports whether Missed must be emitted if the slot never runs, although this
// instance has emitted Skipped for it: a skip because of a pause is no cause for alarm, and a
// one-off job has no other slot.
func (j *job) mayMissUnnoticed(slot int64) bool {
	return j.isOneOff() || j.wasSkipped(slot, SkipPaused)
}

// emitMissed reports the slots that no instance ran and that are too old to run. The first report of
// a job covers the slots up to the time when the job was added.
func (m *machine) emitMissed(now instant, j *job, s *slotCheck) {
	coveredUpTo := int64(noSlot)
	if !j.missedReported {
		j.missedReported, coveredUpTo = true, j.addedAt
		m.emitMissedBeforeAdd(j, s)
	}
	slot := m.ungrantedSlot(now, j)
	if slot > max(coveredUpTo, j.reportedMissed()) && j.stateOf(slot) == nil && j.mayMissUnnoticed(slot) && s.evaluate(slot).Fate == control.SlotMissed {
		m.emitMissedRange(j, slot, slot)
	}
}

// emitMissedBeforeAdd emits one event for each sequence of missed slots up to j.addedAt.
func (m *machine) emitMissedBeforeAdd(j *job, s *slotCheck) {
	after := s.DueAfter(s.readAt())
	if s.State != nil && s.State.Granted {
		after = max(after, s.State.Newest)
	}
	first, last, emitted := int64(noSlot), int64(noSlot), false
	flush := func() {
		if first != noSlot {
			m.emitMissedRange(j, first, last)
			first, emitted = noSlot, true
		}
	}
	defer flush()
	for after < j.addedAt {
		slot := m.nextSlot(j, after)
		if slot == noSlot || slot > j.addedAt {
			return
		}
		v := s.evaluate(slot)
		after = min(v.Through, j.addedAt)
		switch v.Fate {
		case control.SlotMissed:
			if last = max(m.prevSlot(j, after), slot); first == noSlot {
				first = slot
			}
		case control.SlotClaimable:
			if first == noSlot && !emitted { // this instance will not run the slot, so check again
				j.missedReported, j.needsCatchUp = false, true
			}
			return
		case control.SlotOwed:
			return
		default:
			flush()
		}
	}
}

func (m *machine) emitMissedRange(j *job, first, last int64) {
	j.ensureExtra().reportedMissed = last
	m.emitEvent(Missed{Job: j.spec.Name, First: first, Last: last})
}
