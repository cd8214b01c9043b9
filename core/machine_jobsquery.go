package core

import (
	"cmp"
	"errors"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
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
			stored := newStoredJob(j.spec.Name, states[j.spec.Name], &records)
			if stored.state != nil {
				j.recordPause(now, stored.state.Pause, cmp.Or(ans.Now, now.ms()))
			}
			if complete { // without the records, paused slots would be reported as missed
				m.emitMissed(now, l.sent, j, &stored)
			} else if j.spec.Timing.CatchUp == 0 {
				j.missedReported = true // do not repeat a failing query with every sweep
			}
			m.evaluateCatchUp(now, j, l.unfinished[j], &stored)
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

// storedJob is the result of the jobs query for one job. The zero value means that nothing is known.
type storedJob struct {
	state      *store.JobState     // nil if the job has never been granted a run or paused
	definition *control.Definition // nil if the job is not registered
	pauses     control.Spans       // the pauses of the job and of the namespace, sorted by From
}

func newStoredJob(name string, state *store.JobState, records *control.Snapshot) storedJob {
	record, namespace := records.Jobs[name].Value, &records.Namespace.Value
	pauses := slices.Concat(record.Pauses, namespace.Pauses)
	addPause := func(p store.Pause) {
		if p.Until != 0 {
			pauses = append(pauses, control.Span{From: p.From, Until: p.Until})
		}
	}
	addPause(namespace.Pause.For(name))
	if state != nil {
		addPause(state.Pause)
	}
	slices.SortFunc(pauses, func(a, b control.Span) int { return cmp.Compare(a.From, b.From) })
	return storedJob{state, record.Definition, pauses}
}

// pausedAt reports whether slot, or its jitter window, fell into a pause.
func (s *storedJob) pausedAt(j *job, slot int64) bool {
	return slices.ContainsFunc(s.pauses, func(p control.Span) bool {
		return p.From <= slot+j.spec.Timing.Jitter.Milliseconds() && slot < p.Until
	})
}

// scheduledSince returns when the schedule of j took effect, if the stored definition shows that.
func (s *storedJob) scheduledSince(j *job) (since int64, ok bool) {
	if s.definition == nil {
		return 0, false
	}
	return s.definition.InEffectSince(j.scheduleText(), j.fingerprint(), s.state)
}

// widenedAt returns the time up to which slots may have been outside the job's Start and End when
// they were due, or noSlot.
func (s *storedJob) widenedAt(now instant, j *job) int64 {
	_, window := splitWindow(j.spec.Schedule)
	return cmp.Or(s.definition.LastWidened(window, now.ms()), noSlot)
}

// outsideSchedule reports whether slot does not count as missed, because it may predate the
// deployment of the job's current schedule. That cannot be so if this instance itself missed the
// slot in an outage, or if the schedule was registered before the slot. Otherwise it is assumed for
// a job that never ran if NoCatchUpWhenNew is set, and for a slot older than MaxLate if the job
// last ran with a different schedule, unless it is a one-off job. Widening the job's Start or End
// counts as a change of schedule.
func (m *machine) outsideSchedule(now instant, j *job, slot int64, stored *storedJob) bool {
	late := elapsed(now.ms(), slot) > j.spec.Timing.MaxLate
	if late && slot <= stored.widenedAt(now, j) && slot != j.outageSlot() {
		return true
	}
	if since, ok := stored.scheduledSince(j); ok && since < slot || slot == j.outageSlot() {
		return false
	}
	s := stored.state
	if !control.HasRun(s) {
		return j.spec.Timing.NoCatchUpWhenNew
	}
	return s.Schedule != "" && s.Schedule != j.scheduleText() && late && !j.isOneOff()
}

// missedAfter returns the time after which every slot of the job's schedule should have run. ok is
// false if neither the last run nor the definition shows that the schedule was in effect. The slot
// of a one-off job should have run even if no instance had the job at the time.
func (s *storedJob) missedAfter(j *job) (from int64, ok bool) {
	from = noSlot
	if state := s.state; state != nil && state.Granted {
		if !isSlot(state.Newest) {
			return 0, false
		}
		from = max(state.Newest, state.End) // slots due while the newest run was held were skipped for overlap, not missed
		if state.Schedule != "" && state.Schedule == j.scheduleText() {
			return from, true
		}
	}
	if j.isOneOff() {
		return from, true
	}
	since, ok := s.scheduledSince(j)
	return max(from, since), ok
}

// emitMissed reports, once per job, the slots that no instance ran and that are too old to catch
// up. It omits the slots during a pause, but not those before it. readAt is when stored was
// requested.
func (m *machine) emitMissed(now, readAt instant, j *job, stored *storedJob) {
	if j.missedReported {
		return
	}
	j.missedReported = true
	from, ok := stored.missedAfter(j)
	if !ok {
		return
	}
	from = max(from, stored.widenedAt(now, j))
	t := &j.spec.Timing
	// Other instances may still claim a younger slot. This instance reports the slots after addedAt
	// as Skipped.
	until := min(j.addedAt, readAt.ms()-max(t.CatchUp, t.MaxLate+store.LateTolerance).Milliseconds())
	switch first := m.nextSlot(j, from); {
	case first == noSlot || first > j.addedAt:
		return
	case first > until:
		if elapsed(now.ms(), first) >= t.CatchUp { // this instance will not run it, so check again
			j.missedReported, j.needsCatchUp = false, true
		}
		return
	}
	for _, p := range stored.pauses {
		if from >= p.Until {
			continue
		}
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
