package core

import (
	"cmp"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file finds the run before a slot in the job's history, for a store whose jobs query does not
// report that run.

// catchUpHistory is how many attempts are read. It covers the newest runs with all their attempts.
const catchUpHistory = 20

// historyLimit returns how many attempts a doHistory action requests.
func (j *job) historyLimit() int {
	if j.extra.needsFullHistory {
		return store.MaxHistory
	}
	return catchUpHistory
}

func (m *machine) queueHistoryRead(j *job, s *slotCheck) {
	j.catchUpInFlight, j.ensureExtra().check = true, s
	m.histories.Enqueue(j)
}

// dispatchHistoryReads sends as many queued history reads as the limiter allows.
func (m *machine) dispatchHistoryReads(now instant) {
	for {
		j, ok := m.histories.Dequeue()
		if !ok {
			return
		}
		if m.stopping || j.removed() || m.candidateSlot(now, j) == noSlot && j.claimAwaitingCheck() == nil { // became unnecessary while queued
			j.catchUpInFlight, j.extra.check = false, nil
			continue
		}
		m.histories.Acquire()
		j.extra.historySent = now
		m.emit(action{kind: doHistory, job: j, timeout: callTimeout(j)})
	}
}

// historyAnswered handles the response to a doHistory action.
func (m *machine) historyAnswered(now instant, j *job, ans store.HistoryAnswer, err error) {
	m.observeClocks(now)
	m.recordStoreResult(now, "history", j.extra.historySent, ans.Now, err)
	m.histories.Release()
	s := j.extra.check
	j.catchUpInFlight, j.extra.check = false, nil
	defer m.dispatchHistoryReads(now)
	switch {
	case m.stopping || j.removed():
	case err != nil && classify(err).invalid(): // a retry would be rejected too
		m.emitRejected(j, "history", err)
		if c := j.claimAwaitingCheck(); c != nil {
			c.lastErr = err
			m.abandonClaim(now, c)
		}
	case err != nil || s.ScheduledSince != j.addedAt: // failed, or the schedule was replaced meanwhile
		m.retryCatchUp(now, j)
	case j.widenHistory(now, ans.Attempts):
		m.queueHistoryRead(j, s)
	default:
		s.storeNow = cmp.Or(ans.Now, s.storeNow)
		m.setPreviousFromHistory(now, j, s, ans.Attempts)
		m.evaluateSlot(now, j, s)
	}
}

// widenHistory updates needsFullHistory from a response, and reports whether the history
// must be read again with the higher limit. That is the case if slots in the future,
// granted while a clock was ahead, fill more than half of a short history.
func (j *job) widenHistory(now instant, newestFirst []store.Attempt) bool {
	wasFull := j.extra.needsFullHistory
	j.extra.needsFullHistory = len(newestFirst) >= catchUpHistory && newestFirst[catchUpHistory/2].Slot > now.ms()
	return j.extra.needsFullHistory && !wasFull
}

// setPreviousFromHistory records the newest run up to the job's newest past slot. A newer run
// supersedes that slot, unless it was granted while a clock was far ahead. A history has no leases,
// so the end of a lease comes from the last recall.
func (m *machine) setPreviousFromHistory(now instant, j *job, s *slotCheck, newestFirst []store.Attempt) {
	slot := m.prevSlot(j, now.ms())
	s.knowsPrevious = true
	for i := range newestFirst {
		last := &newestFirst[i]
		if last.Slot == slot || last.Slot > slot && elapsed(last.Slot, s.storeNow) <= time.Minute {
			j.recordGranted(slot)
		}
		if last.Slot < slot {
			var leaseEnd int64
			p := j.stateOf(last.Slot)
			_, isStandby := p.(*standby) // other states outlive the listing of a run that has ended
			if p != nil && p.base().listed.attempt == last.Attempt && (isStandby || last.EndedAt == 0 || last.HandedOver) {
				leaseEnd = p.base().listed.end
			}
			m.setPrevious(j, s, last, leaseEnd)
			return
		}
	}
}
