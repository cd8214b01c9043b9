package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// catchUpHistory is how many attempts are read to see whether a slot was missed
// or skipped: enough for the newest runs with all their attempts.
const catchUpHistory = 20

// historyLimit is how many attempts a doHistory asks for.
func (j *job) historyLimit() int {
	if j.past.buried {
		return store.MaxHistory
	}
	return catchUpHistory
}

// catchUp looks, after a sweep, for slots that nobody ran: at start, when a job
// was added, and after the store was unreachable. Only the newest past slot of a
// job is caught up, however many were missed.
func (m *machine) catchUp(now instant, unfinished []store.UnfinishedRun) {
	of := m.unfinishedOfFresh(unfinished)
	fresh := m.fresh()
	for _, j := range fresh {
		if j.fresh = false; j.ahead() {
			j.past.ahead = false
		}
	}
	if m.tellsJobs {
		m.askStates(now, fresh, of)
		return
	}
	for _, j := range fresh {
		m.judgeMissed(now, j, of[j], nil)
	}
	m.askHistories(now)
}

// judgeMissed catches up a job's newest past slot if nobody ran it. The state is what the store
// knows of the job, or nil.
func (m *machine) judgeMissed(now instant, j *job, unfinished []*store.UnfinishedRun, state *store.JobState) {
	slot := m.missedSlot(now, j)
	if p := j.find(slot); p != nil {
		j.fresh = guessed(p) // the next sweep knows
		return
	}
	if slot == noSlot || state != nil && m.plannedOtherwise(now, j, slot, state) {
		return
	}
	if state != nil && state.Granted && state.Newest == slot { // as at most starts: no history need be read
		j.noteGranted(slot)
		return
	}
	if u := skippedBy(j, slot, unfinished); u != nil {
		if u.End != 0 && u.End-u.Left.Milliseconds() < slot { // the answer is older than the slot: the run may end in time
			j.fresh, j.remember().ahead = true, true
			return
		}
		m.passOver(j, slot, u.Holder)
		return
	}
	if j.spec.Timing.Overlap == OverlapSkip {
		j.judging, j.remember().judged = true, slot
		m.histories.join(j)
		return
	}
	m.askForMissed(now, j, slot)
}

// judgeAgain leaves a job that the store did not tell of to the next sweep. That comes within a
// heartbeat if a takeover may be waiting for it.
func (m *machine) judgeAgain(now instant, j *job) {
	j.fresh = true
	if len(j.parts()) > 0 {
		m.recall.sweepAt = min(m.recall.sweepAt, now.mono+int64(j.spec.Timing.Heartbeat))
	}
}

// askHistories reads the histories that there is a place for now.
func (m *machine) askHistories(now instant) {
	for {
		j, ok := m.histories.next()
		if !ok {
			return
		}
		if m.stopping || j.removed() || m.missedSlot(now, j) == noSlot && j.checked() == nil { // while it waited
			j.judging = false
			continue
		}
		m.histories.flying++
		j.remember().asked = now
		m.emit(action{kind: doHistory, job: j, timeout: callTimeout(j)})
	}
}

// fresh returns the jobs to be caught up, by name: the order must not depend on
// a map.
func (m *machine) fresh() []*job {
	var jobs []*job
	for j := range m.jobs.all() {
		if j.fresh {
			jobs = append(jobs, j)
		}
	}
	slices.SortFunc(jobs, func(a, b *job) int { return cmp.Compare(a.spec.Name, b.spec.Name) })
	return jobs
}

// missedSlot returns the newest past slot of a job if it is young enough and
// this instance does not know that it, or a newer one, was granted.
func (m *machine) missedSlot(now instant, j *job) int64 {
	ms := now.ms()
	slot := m.prev(j, ms)
	if late(j.granted, ms) > time.Minute { // granted while a clock was ahead: it says nothing about now
		j.granted = noSlot
	}
	if slot == noSlot || slot <= j.granted || late(ms, slot) >= j.spec.Timing.CatchUp {
		return noSlot
	}
	if slot == j.slot {
		return noSlot // due, in its jitter
	}
	if slot > j.added && slot != j.missed() {
		return noSlot // this instance lost it, or skipped it for another reason
	}
	return slot
}

// unfinishedOfFresh sorts a sweep's answer by job: to search all of it for each job would
// keep an instance with many of both from its heartbeats.
func (m *machine) unfinishedOfFresh(runs []store.UnfinishedRun) map[*job][]*store.UnfinishedRun {
	of := make(map[*job][]*store.UnfinishedRun)
	for i := range runs {
		if j := m.jobs.get(runs[i].Job); j != nil && j.fresh {
			of[j] = append(of[j], &runs[i])
		}
	}
	return of
}

// skippedBy returns the run that made overlap skip a slot, or nil: one of a skip job that was
// held when the slot fell due. A run whose lease was over by then, or that was given back, is
// superseded by the slot. A store that does not tell when that was leaves it to be taken over.
func skippedBy(j *job, slot int64, unfinished []*store.UnfinishedRun) *store.UnfinishedRun {
	for _, u := range unfinished {
		if j.spec.Timing.Overlap == OverlapSkip && u.Slot < slot && (u.End == 0 || u.End > slot) {
			return u
		}
	}
	return nil
}

// passOver names a slot that overlap skipped, perhaps while nobody was there to say so.
func (m *machine) passOver(j *job, slot int64, holder string) {
	m.tell(Skipped{Job: j.spec.Name, Slot: slot, Last: slot, Reason: SkipOverlap, Holder: holder})
	j.granted = slot // it stays skipped
}

// historyAnswered takes the store's answer to a doHistory: was a run unfinished
// at the missed slot's time?
func (m *machine) historyAnswered(now instant, j *job, ans store.HistoryAnswer, err error) {
	m.observe(now)
	m.heard(now, "history", j.remember().asked, ans.Now, err)
	m.histories.flying--
	j.judging = false
	defer m.askHistories(now)
	if m.stopping || j.removed() {
		return
	}
	if err == nil {
		whole := j.past.buried
		j.past.buried = len(ans.Attempts) >= catchUpHistory && ans.Attempts[catchUpHistory/2].Slot > now.ms()
		if j.past.buried && !whole {
			j.judging = true
			m.histories.join(j)
			return
		}
	}
	if c := j.checked(); c != nil {
		m.historyOf(now, c, ans, err)
		return
	}
	if err != nil {
		if classify(err).invalid() { // as it would be again
			m.tellRefused(j, "history", err)
			return
		}
		m.judgeAgain(now, j)
		return
	}
	slot := m.missedSlot(now, j)
	if p := j.find(slot); p != nil {
		j.fresh = guessed(p)
		return
	}
	older := upTo(slot, ans.Attempts)
	if len(older) > 0 && givenBackLate(j, &older[0], slot) {
		older = upTo(older[0].Slot-1, older)
	}
	switch {
	case slot == noSlot:
	case slot != j.past.judged: // the clock was set: no sweep told of this one
		m.judgeAgain(now, j)
	case ans.Now != 0 && ans.Now < slot: // the answer is older than the slot
		j.fresh, j.remember().ahead = true, true
	case !unfinishedAt(slot, older, false):
		m.askForMissed(now, j, slot)
	case older[0].Slot < slot:
		m.passOver(j, slot, older[0].Instance)
	}
}

// checked returns the claim that waits for the job's history, or nil.
func (j *job) checked() *claim {
	for _, p := range j.parts() {
		if c, asks := p.(*claim); asks && c.state == checking {
			return c
		}
	}
	return nil
}

// historyOf sends a claim that waited for a place until it was a catch-up, unless overlap
// skipped its slot. Whether the slot was run, the store says.
func (m *machine) historyOf(now instant, c *claim, ans store.HistoryAnswer, err error) {
	c.state = crowded
	older := upTo(c.slot, ans.Attempts)
	switch {
	case err != nil && classify(err).invalid():
		m.tellRefused(c.job, "history", err)
		m.giveUp(now, c)
	case err != nil:
		m.retry(now, c)
	case len(older) > 0 && older[0].Slot < c.slot && unfinishedAt(c.slot, older, !wasOver(c.job, older[0].Slot, c.slot)):
		m.tellSkip(c, Skipped{Reason: SkipOverlap})
		m.end(c)
	default:
		c.past = false
		c.look(m, now) // the answer may have taken until it is too late
	}
}

// upTo leaves out the newer slots of a history: they were granted while the store's clock was
// ahead, or the store says that this one is superseded.
func upTo(slot int64, newestFirst []store.Attempt) []store.Attempt {
	for len(newestFirst) > 0 && newestFirst[0].Slot > slot {
		newestFirst = newestFirst[1:]
	}
	return newestFirst
}

// wasOver reports whether a recall said that the lease of a run that we watch was over when
// a slot fell due.
func wasOver(j *job, run, slot int64) bool {
	b, watches := j.find(run).(*standby)
	return watches && b.leaseEnd != 0 && b.leaseEnd <= slot
}

// givenBackLate reports whether an attempt was handed over to nobody, and its lease was over when
// a slot fell due. By the history alone it was held until it was handed over.
func givenBackLate(j *job, a *store.Attempt, slot int64) bool {
	return a.HandedOver && wasOver(j, a.Slot, slot) && j.find(a.Slot).(*standby).number == a.Attempt
}

// unfinishedAt reports whether a slot was run, or skipped because a run that has ended was
// unfinished at its time; also one that was between two of its attempts, or handed over
// to nobody. Of runs that have not ended a recall tells more, see skippedBy: they count
// if there was none.
func unfinishedAt(slot int64, newestFirst []store.Attempt, open bool) bool {
	var run, end int64 // the run that is looked at
	for i := range newestFirst {
		a := &newestFirst[i]
		if i == 0 || a.Slot != run {
			run, end = a.Slot, a.EndedAt // of its last attempt
			if i > 0 && a.HandedOver {
				end = max(end, newestFirst[i-1].StartedAt) // nobody went on: a newer run that was granted closed it
			}
		}
		if a.Slot == slot || a.StartedAt <= slot && (end > slot || end == 0 && open) {
			return true
		}
	}
	return false
}

// catchUpUntil returns when a slot is too old to catch up, or the next one goes first.
func catchUpUntil(j *job, slot int64) int64 {
	until := slot + j.spec.Timing.CatchUp.Milliseconds()
	if j.slot != noSlot {
		until = min(until, j.slot)
	}
	return until
}

// askForMissed claims a missed slot after a jitter, so that instances that start
// together do not all ask at once.
func (m *machine) askForMissed(now instant, j *job, slot int64) {
	c := m.newClaim(j, slot, store.ReasonCatchUp, catchUpUntil(j, slot))
	if j.past != nil {
		c.told, j.past.missed = slot == j.past.missed, noSlot
	}
	m.begin(c)
	m.retryIn(now, c, time.Duration(m.jitter(j, slot)))
}
