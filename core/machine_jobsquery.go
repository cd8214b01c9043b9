package core

import (
	"cmp"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
)

// jobsQuery is a request for the stored state of jobs that need a catch-up check.
type jobsQuery struct {
	jobs       []*job
	unfinished map[*job][]*store.UnfinishedRun // from the preceding sweep
	sent       instant
}

func (l *jobsQuery) names() []string {
	names := make([]string, len(l.jobs))
	for i, j := range l.jobs {
		names[i] = j.spec.Name
	}
	return names
}

// queryJobStates requests the stored state of the jobs, in chunks of maxNamesPerRequest.
func (m *machine) queryJobStates(now instant, jobs []*job, unfinished map[*job][]*store.UnfinishedRun) {
	for len(jobs) > 0 {
		n := min(len(jobs), maxNamesPerRequest)
		for _, j := range jobs[:n] {
			j.catchUpInFlight = true
		}
		m.emit(action{kind: doJobs, query: &jobsQuery{jobs[:n], unfinished, now}, timeout: callTimeout(jobs[0])})
		jobs = jobs[n:]
	}
}

// maxJobsQueryFailures is the number of consecutive failed jobs queries after which catch-up
// proceeds without the stored state.
const maxJobsQueryFailures = 3

// recordJobsQueryResult counts consecutive failures. Chunks that were sent together count as one
// query.
func (m *machine) recordJobsQueryResult(l *jobsQuery, err error) {
	switch {
	case err == nil:
		m.jobsQueryFailures = 0
	case l.sent != m.jobsQueryFailedAt:
		m.jobsQueryFailures, m.jobsQueryFailedAt = m.jobsQueryFailures+1, l.sent
	}
}

// jobsAnswered handles the response to a doJobs action.
func (m *machine) jobsAnswered(now instant, l *jobsQuery, ans store.JobsAnswer, err error) {
	m.observeClocks(now)
	unsupported := errors.Is(err, store.ErrUnsupported)
	if unsupported { // an older plugin
		m.supportsJobsQuery, err = false, nil
	}
	m.recordStoreResult(now, "recall", l.sent, ans.Now, err)
	if m.recordJobsQueryResult(l, err); m.jobsQueryFailures >= maxJobsQueryFailures {
		err = nil // a store that fails only this query must not block catch-up
	}
	states := make(map[string]*store.JobState, len(ans.Jobs))
	for i := range ans.Jobs {
		states[ans.Jobs[i].Job] = &ans.Jobs[i]
	}
	for _, j := range l.jobs {
		j.catchUpInFlight = false
		switch {
		case m.stopping || j.removed():
		case err != nil:
			m.retryCatchUp(now, j)
		default:
			state := states[j.spec.Name]
			if state != nil {
				j.recordPause(now, state.Pause, cmp.Or(ans.Now, now.ms()))
				m.emitMissed(now, j, state)
			}
			m.evaluateCatchUp(now, j, l.unfinished[j], state)
		}
	}
	m.dispatchHistoryReads(now)
}

// outsideSchedule reports whether slot does not count as missed, for one of two reasons. Either the
// store last saw the job with a different schedule and the slot is older than MaxLate, so the slot
// predates the deployment of the current schedule; this does not apply if this instance itself
// missed the slot in an outage. Or the slot, or its jitter window, fell into a pause.
func (m *machine) outsideSchedule(now instant, j *job, slot int64, s *store.JobState) bool {
	other := s.Schedule != "" && s.Schedule != j.scheduleText() && slot != j.outageSlot()
	return other && elapsed(now.ms(), slot) > j.spec.Timing.MaxLate || s.Pause.From <= slot+j.spec.Timing.Jitter.Milliseconds() && slot < s.Pause.Until
}

// emitMissed reports, once per job, the slots that no instance ran and that are too old to catch
// up. It omits the slots during a pause, but not those before it.
func (m *machine) emitMissed(now instant, j *job, s *store.JobState) {
	if j.missedReported || !s.Granted || s.Schedule == "" || s.Schedule != j.scheduleText() || !isSlot(s.Newest) {
		return
	}
	j.missedReported = true
	from := max(s.Newest, s.End) // slots due while the newest run was held were skipped for overlap, not missed
	until := min(now.ms(), j.addedAt) - j.spec.Timing.CatchUp.Milliseconds()
	if p := s.Pause; from < p.Until {
		before := p.From - j.spec.Timing.Jitter.Milliseconds() - 1
		if inside := m.nextSlot(j, max(from, before)); inside != noSlot && inside < p.Until {
			m.emitMissedRange(j, from, min(before, until))
			from = p.Until - 1
		}
	}
	m.emitMissedRange(j, from, until)
}

// emitMissedRange emits Missed for the slots in (after, until], if there are any.
func (m *machine) emitMissedRange(j *job, after, until int64) {
	if first, last := m.nextSlot(j, after), m.prevSlot(j, until); first != noSlot && first <= last {
		m.emitEvent(Missed{Job: j.spec.Name, First: first, Last: last})
	}
}
