package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// catchUpHistory is how many attempts are read to find out whether a slot was missed or skipped. It
// covers the newest runs with all their attempts.
const catchUpHistory = 20

// historyLimit returns how many attempts a doHistory action requests.
func (j *job) historyLimit() int {
	if j.extra.needsFullHistory {
		return store.MaxHistory
	}
	return catchUpHistory
}

// catchUp starts the check for missed slots after a sweep. A job needs the check after it was added
// and after the store was unreachable. Only the newest past slot of a job is caught up, however
// many were missed. The check has up to three steps:
//
//  1. The jobs query reads the stored state and the control records of the jobs, if the store supports it.
//  2. evaluateCatchUp decides from that state and from the sweep, if it can.
//  3. For a job with OverlapSkip, historyAnswered decides from the job's history,
//     because a slot that was skipped for overlap must stay skipped.
func (m *machine) catchUp(now instant, unfinished []store.UnfinishedRun) {
	runsByJob := m.groupUnfinishedByJob(unfinished)
	jobs := m.jobsNeedingCatchUp()
	for _, j := range jobs {
		if j.needsCatchUp = false; j.storeBehindSlot() {
			j.extra.storeBehindSlot = false
		}
	}
	if m.supportsJobsQuery {
		m.queryJobStates(now, jobs, runsByJob)
		return
	}
	for _, j := range jobs {
		m.evaluateCatchUp(now, j, runsByJob[j], &storedJob{})
	}
	m.dispatchHistoryReads(now)
}

// evaluateCatchUp starts catching up the job's newest past slot if no instance ran it. unfinished
// holds the job's runs from the sweep.
func (m *machine) evaluateCatchUp(now instant, j *job, unfinished []*store.UnfinishedRun, stored *storedJob) {
	slot, ok := m.catchUpCandidate(now, j)
	state := stored.state
	switch {
	case !ok:
	case stored.pausedAt(j, slot):
	case m.outsideSchedule(now, j, slot, stored):
	case state != nil && state.Granted && state.Newest == slot: // the common case at startup
		j.recordGranted(slot)
	case j.spec.Timing.Overlap == OverlapSkip:
		m.checkOverlapInSweep(j, slot, unfinished)
	default:
		m.startCatchUpClaim(now, j, slot)
	}
}

// catchUpCandidate returns the job's missed slot; ok is false if there is none, or if this
// instance already has a run state for it. If that state is an unknown claim, the job is
// checked again after the next sweep, which resolves the claim.
func (m *machine) catchUpCandidate(now instant, j *job) (slot int64, ok bool) {
	slot = m.missedSlot(now, j)
	if p := j.stateOf(slot); p != nil {
		j.needsCatchUp = hasUnknownClaim(p)
		return slot, false
	}
	return slot, slot != noSlot
}

// checkOverlapInSweep skips a missed slot if a run that is still unfinished overlapped it.
// If there is no such run, it queues a history read to check the runs that have ended.
//
// An unfinished run counts even if it started after the slot, because the store would have denied a
// claim at the time of the sweep. A grant that this instance never received does not count, because
// no handler executes it; the catch-up claim waits for its lease to expire.
func (m *machine) checkOverlapInSweep(j *job, slot int64, unfinished []*store.UnfinishedRun) {
	switch u := overlappingRun(slot, unfinished); {
	case u == nil || j.endedBefore(u.Slot, u.Attempt, slot) || m.mayBeUnreceivedGrant(j, u):
		j.ensureExtra().historySlot = slot
		m.queueHistoryRead(j)
	case u.End != 0 && u.End-u.Left.Milliseconds() < slot: // the run may still end before the slot
		j.awaitStoreClock()
	default:
		m.skipForOverlap(j, slot, u.Holder)
	}
}

// mayBeUnreceivedGrant reports whether u may be a first attempt that was granted to an unknown claim
// of this instance. It can also be a run that finished after the sweep, which the history shows.
func (m *machine) mayBeUnreceivedGrant(j *job, u *store.UnfinishedRun) bool {
	return u.Open && u.Attempt == 1 && m.isOwnHolder(u.Holder) && m.isOrphanedGrant(j, u.Slot)
}

// awaitStoreClock defers the catch-up check to the next sweep, because the store's
// clock had not reached the missed slot when the store responded.
func (j *job) awaitStoreClock() { j.needsCatchUp, j.ensureExtra().storeBehindSlot = true, true }

func (m *machine) queueHistoryRead(j *job) {
	j.catchUpInFlight = true
	m.histories.Enqueue(j)
}

// retryCatchUp defers the job's catch-up check to the next sweep. If a takeover may be waiting for
// the check, the sweep is moved to within one heartbeat.
func (m *machine) retryCatchUp(now instant, j *job) {
	j.needsCatchUp = true
	if len(j.runStates()) > 0 {
		m.recall.sweepAt = min(m.recall.sweepAt, now.mono+int64(j.spec.Timing.Heartbeat))
	}
}

// dispatchHistoryReads sends as many queued history reads as the limiter allows.
func (m *machine) dispatchHistoryReads(now instant) {
	for {
		j, ok := m.histories.Dequeue()
		if !ok {
			return
		}
		if m.stopping || j.removed() || m.missedSlot(now, j) == noSlot && j.claimAwaitingHistory() == nil { // became unnecessary while queued
			j.catchUpInFlight = false
			continue
		}
		m.histories.Acquire()
		j.ensureExtra().historySent = now
		m.emit(action{kind: doHistory, job: j, timeout: callTimeout(j)})
	}
}

// jobsNeedingCatchUp returns the jobs that need a check for missed slots, sorted by name to keep
// the machine deterministic.
func (m *machine) jobsNeedingCatchUp() []*job {
	var jobs []*job
	for _, j := range m.jobs {
		if j.needsCatchUp || m.needsMissedReportOnly(j) {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *job) int { return cmp.Compare(a.spec.Name, b.spec.Name) })
	return jobs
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

// needsMissedReportOnly reports whether a job without catch-up still needs the jobs query, which
// then serves only to emit Missed.
func (m *machine) needsMissedReportOnly(j *job) bool {
	return !j.missedReported && !j.catchUpInFlight && m.supportsJobsQuery && j.spec.Timing.CatchUp == 0 && !j.disabled()
}

// missedSlot returns the job's newest past slot if it is a candidate for catch-up: it is younger
// than CatchUp, and neither it nor a newer slot is known to be granted. Otherwise it returns
// noSlot.
func (m *machine) missedSlot(now instant, j *job) int64 {
	ms := now.ms()
	slot := m.prevSlot(j, ms)
	if elapsed(j.newestGranted, ms) > time.Minute { // granted while a clock was ahead, so it says nothing about current slots
		j.newestGranted = noSlot
	}
	if slot == noSlot || slot <= j.newestGranted || elapsed(ms, slot) >= j.spec.Timing.CatchUp {
		return noSlot
	}
	if slot == j.slot {
		return noSlot // due, and waiting out its jitter
	}
	if slot > j.addedAt && slot != j.outageSlot() {
		return noSlot // this instance saw the slot and lost the claim, or skipped it for another reason
	}
	return slot
}

// groupUnfinishedByJob groups a sweep's runs by job, for the jobs that need catch-up. Scanning all
// runs once per job would take quadratic time and delay heartbeats.
func (m *machine) groupUnfinishedByJob(runs []store.UnfinishedRun) map[*job][]*store.UnfinishedRun {
	runsByJob := make(map[*job][]*store.UnfinishedRun)
	for i := range runs {
		if j := m.jobs[runs[i].Job]; j != nil && j.needsCatchUp {
			runsByJob[j] = append(runsByJob[j], &runs[i])
		}
	}
	return runsByJob
}

// overlappingRun returns the unfinished run that was held when slot became due, or nil. A run
// whose lease had expired or that had been released by then does not count, because the slot
// supersedes it. If the store does not report the end of the lease, the run counts as held and is
// left to be taken over.
func overlappingRun(slot int64, unfinished []*store.UnfinishedRun) *store.UnfinishedRun {
	for _, u := range unfinished {
		if u.Slot < slot && (u.End == 0 || u.End > slot) {
			return u
		}
	}
	return nil
}

// skipForOverlap reports a slot that was skipped because of overlap, possibly while no instance was
// running to report it.
func (m *machine) skipForOverlap(j *job, slot int64, holder string) {
	m.emitEvent(Skipped{Job: j.spec.Name, Slot: slot, Last: slot, Reason: SkipOverlap, Holder: holder})
	j.newestGranted = slot // never catch it up
}

// historyAnswered handles the response to a doHistory action, which shows whether a run was
// unfinished when a missed slot became due.
func (m *machine) historyAnswered(now instant, j *job, ans store.HistoryAnswer, err error) {
	m.observeClocks(now)
	m.recordStoreResult(now, "history", j.ensureExtra().historySent, ans.Now, err)
	m.histories.Release()
	j.catchUpInFlight = false
	defer m.dispatchHistoryReads(now)
	if m.stopping || j.removed() {
		return
	}
	if err == nil && j.widenHistory(now, ans.Attempts) {
		m.queueHistoryRead(j)
		return
	}
	switch c := j.claimAwaitingHistory(); {
	case c != nil:
		m.resolveOverlapCheck(now, c, ans, err)
	case err == nil:
		m.checkOverlapInHistory(now, j, ans)
	case classify(err).invalid(): // a retry would be rejected too
		m.emitRejected(j, "history", err)
	default:
		m.retryCatchUp(now, j)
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

// checkOverlapInHistory claims the job's missed slot unless the history shows that the
// slot was run, or was skipped for overlap.
func (m *machine) checkOverlapInHistory(now instant, j *job, ans store.HistoryAnswer) {
	slot, ok := m.catchUpCandidate(now, j)
	if !ok {
		return
	}
	older := attemptsUpTo(slot, ans.Attempts)
	if len(older) > 0 && (releasedAfterExpiry(j, &older[0], slot) || j.endedBefore(older[0].Slot, older[0].Attempt, slot)) {
		older = attemptsUpTo(older[0].Slot-1, older)
	}
	switch {
	case slot != j.extra.historySlot: // the clock was set, and no sweep has covered this slot
		m.retryCatchUp(now, j)
	case ans.Now != 0 && ans.Now < slot:
		j.awaitStoreClock()
	case !unfinishedAt(slot, older, false):
		m.startCatchUpClaim(now, j, slot)
	case older[0].Slot < slot:
		m.skipForOverlap(j, slot, older[0].Instance)
	}
}

// claimAwaitingHistory returns the job's claim in state claimCheckingOverlap, or nil.
func (j *job) claimAwaitingHistory() *claim {
	for _, p := range j.runStates() {
		if c, isClaim := p.(*claim); isClaim && c.state == claimCheckingOverlap {
			return c
		}
	}
	return nil
}

// resolveOverlapCheck continues a claim that waited for capacity until it became a catch-up. It
// ends the claim if the history shows that overlap skipped the slot, and otherwise sends it.
// Whether the slot already ran is left to the store's verdict.
func (m *machine) resolveOverlapCheck(now instant, c *claim, ans store.HistoryAnswer, err error) {
	c.state = claimAtCapacity
	older := attemptsUpTo(c.slot, ans.Attempts)
	switch {
	case err != nil && classify(err).invalid():
		m.emitRejected(c.job, "history", err)
		m.abandonClaim(now, c)
	case err != nil:
		m.retryClaim(now, c)
	case len(older) > 0 && older[0].Slot < c.slot && unfinishedAt(c.slot, older, !leaseExpiredBy(c.job, older[0].Slot, c.slot)):
		m.emitSkipped(c, Skipped{Reason: SkipOverlap})
		m.endRun(c)
	default:
		c.needsOverlapCheck = false
		c.onTimer(m, now) // checks the deadline again, because the response may have been slow
	}
}

// attemptsUpTo drops the attempts of slots newer than slot. Either they were granted while the
// store's clock was ahead, or the store will answer the claim with Superseded.
func attemptsUpTo(slot int64, newestFirst []store.Attempt) []store.Attempt {
	for len(newestFirst) > 0 && newestFirst[0].Slot > slot {
		newestFirst = newestFirst[1:]
	}
	return newestFirst
}

// leaseExpiredBy reports whether, according to the last recall, the lease of a watched run had
// expired when slot became due.
func leaseExpiredBy(j *job, run, slot int64) bool {
	b, isStandby := j.stateOf(run).(*standby)
	return isStandby && b.storeLeaseEnd != 0 && b.storeLeaseEnd <= slot
}

// releasedAfterExpiry reports whether an attempt was released, was not taken over, and had an
// expired lease when slot became due. The history alone would show it as held until its release.
func releasedAfterExpiry(j *job, a *store.Attempt, slot int64) bool {
	return a.HandedOver && leaseExpiredBy(j, a.Slot, slot) && j.stateOf(a.Slot).(*standby).number == a.Attempt
}

// unfinishedAt reports whether the history shows that slot was run, or that another run was
// unfinished when slot became due. A run is also unfinished between two attempts, and after a
// release that no instance took over. Runs that have not ended count only if countOpen is set,
// because a recall has better information about them; see overlappingRun.
func unfinishedAt(slot int64, newestFirst []store.Attempt, countOpen bool) bool {
	var run, end int64 // slot and end time of the run being examined
	for i := range newestFirst {
		a := &newestFirst[i]
		if i == 0 || a.Slot != run {
			run, end = a.Slot, a.EndedAt // the end of its last attempt
			if i > 0 && a.HandedOver {
				end = max(end, newestFirst[i-1].StartedAt) // never taken over, so it ended when the next run was granted
			}
		}
		if a.Slot == slot || a.StartedAt <= slot && (end > slot || end == 0 && countOpen) {
			return true
		}
	}
	return false
}

// catchUpDeadline returns when catching up slot must be abandoned: when the slot is older than
// CatchUp, or when the next slot is due.
func catchUpDeadline(j *job, slot int64) int64 {
	until := slot + j.spec.Timing.CatchUp.Milliseconds()
	if j.slot != noSlot {
		until = min(until, j.slot)
	}
	return until
}

// startCatchUpClaim claims a missed slot after a jitter, so that instances that start together do
// not send their claims simultaneously.
func (m *machine) startCatchUpClaim(now instant, j *job, slot int64) {
	c := m.newClaim(j, slot, store.ReasonCatchUp, catchUpDeadline(j, slot))
	if j.extra != nil {
		if slot == j.extra.outageSlot {
			c.origin = originOutage
		}
		j.extra.outageSlot = noSlot
	}
	m.beginRun(c)
	m.retryClaimAfter(now, c, time.Duration(m.jitter(j, slot)))
}
