package core

import (
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
)

// jobsQuery is a request for the stored state of jobs that need a catch-up check.
type jobsQuery struct {
	jobs []*job
	sent instant
}

func (l *jobsQuery) names() []string { return namesOf(l.jobs) }

func namesOf(jobs []*job) []string {
	names := make([]string, len(jobs))
	for i, j := range jobs {
		names[i] = j.spec.Name
	}
	return names
}

// queryJobStates requests the stored state of the jobs, in chunks of maxNamesPerRequest.
func (m *machine) queryJobStates(now instant, jobs []*job) {
	for len(jobs) > 0 {
		n := min(len(jobs), maxNamesPerRequest)
		for _, j := range jobs[:n] {
			j.catchUpInFlight = true
		}
		m.emit(action{kind: doJobs, query: &jobsQuery{jobs[:n], now}, timeout: m.sharedCallTimeout()})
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

// jobsAndRecordsAnswered handles the response to a doJobs action.
func (m *machine) jobsAndRecordsAnswered(now instant, l *jobsQuery, ans store.JobsAnswer, records control.Snapshot, err error) {
	m.observeClocks(now)
	unsupported := errors.Is(err, store.ErrUnsupported)
	if unsupported { // an older plugin
		m.supportsJobsQuery, err = false, nil
	}
	m.recordStoreResult(now, "recall", l.sent, ans.Now, err)
	complete := err == nil && !unsupported
	if m.recordJobsQueryResult(l, err); m.jobsQueryFailures >= maxJobsQueryFailures {
		err = nil // a store that fails only this query must not block catch-up
	}
	states := statesByName(ans.Jobs)
	for _, j := range l.jobs {
		j.catchUpInFlight = false
		switch {
		case m.stopping || j.removed():
		case err != nil:
			m.retryCatchUp(now, j)
		default:
			s := newSlotCheck(j, l.sent, ans.Now)
			s.complete = complete
			m.setStored(j, s, states[j.spec.Name], &records)
			if s.State != nil {
				j.recordPause(now, s.State.Pause, s.storeNow)
			}
			if complete { // without the records, paused slots would be reported as missed
				m.emitMissed(now, j, s)
			} else if j.spec.Timing.CatchUp == 0 {
				j.missedReported = true // do not repeat a failing query with every sweep
			}
			m.evaluateSlot(now, j, s)
		}
	}
	m.dispatchHistoryReads(now)
}

// statesByName indexes the states of a jobs query by the names of the jobs.
func statesByName(states []store.JobState) map[string]*store.JobState {
	byName := make(map[string]*store.JobState, len(states))
	for i := range states {
		byName[states[i].Job] = &states[i]
	}
	return byName
}

// setStored adds the result of the jobs query to s. state is nil if the store does not know the job.
func (m *machine) setStored(j *job, s *slotCheck, state *store.JobState, records *control.Snapshot) {
	record := records.Jobs[j.spec.Name].Value
	s.State, s.Record, s.Namespace = state, &record, &records.Namespace.Value
	switch {
	case state == nil || !state.Granted:
		s.knowsPrevious = s.complete
	case state.Last.Attempt > 0 && state.End != 0 && state.Newest <= s.storeNow:
		m.setPrevious(j, s, &state.Last, state.End)
	default: // the backend omits the last attempt, or granted it while its clock was ahead
		s.Previous = control.Run{Span: control.Span{From: state.Newest, Until: state.End}}
	}
}
