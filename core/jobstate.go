package core

import (
	"cmp"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
)

// lookup is a question for what the store knows of jobs that are to be caught up.
type lookup struct {
	jobs       []*job
	unfinished map[*job][]*store.UnfinishedRun // as the sweep before it said
	sent       instant
}

func (l *lookup) names() []string {
	names := make([]string, len(l.jobs))
	for i, j := range l.jobs {
		names[i] = j.spec.Name
	}
	return names
}

// askStates asks what the store knows of these jobs, some at a time.
func (m *machine) askStates(now instant, jobs []*job, unfinished map[*job][]*store.UnfinishedRun) {
	for len(jobs) > 0 {
		n := min(len(jobs), manyNames)
		for _, j := range jobs[:n] {
			j.judging = true
		}
		m.emit(action{kind: doJobs, lookup: &lookup{jobs[:n], unfinished, now}, timeout: callTimeout(jobs[0])})
		jobs = jobs[n:]
	}
}

// mostUntold is how often the question may fail, one time after the other, before jobs are
// judged without it.
const mostUntold = 3

// noteUntold counts that. What was asked at one moment, for many jobs, counts once.
func (m *machine) noteUntold(l *lookup, err error) {
	switch {
	case err == nil:
		m.untold = 0
	case l.sent != m.untoldAt:
		m.untold, m.untoldAt = m.untold+1, l.sent
	}
}

// jobsAnswered takes the store's answer to a doJobs.
func (m *machine) jobsAnswered(now instant, l *lookup, ans store.JobsAnswer, err error) {
	m.observe(now)
	unable := errors.Is(err, store.ErrUnsupported)
	if unable { // an older plugin
		m.tellsJobs, err = false, nil
	}
	m.heard(now, "recall", l.sent, ans.Now, err)
	if m.noteUntold(l, err); m.untold >= mostUntold {
		err = nil // a store that answers all but this must not keep a slot from being caught up
	}
	states := make(map[string]*store.JobState, len(ans.Jobs))
	for i := range ans.Jobs {
		states[ans.Jobs[i].Job] = &ans.Jobs[i]
	}
	for _, j := range l.jobs {
		j.judging = false
		switch {
		case m.stopping || j.removed():
		case err != nil:
			m.judgeAgain(now, j)
		default:
			state := states[j.spec.Name]
			if state != nil {
				j.notePause(now, state.Pause, cmp.Or(ans.Now, now.ms()))
				m.tellMissed(now, j, state)
			}
			m.judgeMissed(now, j, l.unfinished[j], state)
		}
	}
	m.askHistories(now)
}

// plannedOtherwise: a slot is missed by the schedule that planned it only. If the store last
// saw the job with another one, what this one plans is new, and older than a deploy takes;
// unless this instance itself waited for the slot, and the store was away. Nor is a slot
// missed that fell into a pause, or whose jitter did.
func (m *machine) plannedOtherwise(now instant, j *job, slot int64, s *store.JobState) bool {
	other := s.Schedule != "" && s.Schedule != j.text() && slot != j.missed()
	return other && late(now.ms(), slot) > j.spec.Timing.MaxLate || s.Pause.From <= slot+j.spec.Timing.Jitter.Milliseconds() && slot < s.Pause.Until
}

// tellMissed tells at the start of a job which slots are too old to catch up, and were run
// by nobody: no instance was there. Those of a pause are left out, not those before it.
func (m *machine) tellMissed(now instant, j *job, s *store.JobState) {
	if j.looked || !s.Granted || s.Schedule == "" || s.Schedule != j.text() || !isSlot(s.Newest) {
		return
	}
	j.looked = true
	from := max(s.Newest, s.End) // overlap skipped those that fell due while it was held
	until := min(now.ms(), j.added) - j.spec.Timing.CatchUp.Milliseconds()
	if p := s.Pause; from < p.Until {
		before := p.From - j.spec.Timing.Jitter.Milliseconds() - 1
		if inside := m.next(j, max(from, before)); inside != noSlot && inside < p.Until {
			m.tellMissedBetween(j, from, min(before, until))
			from = p.Until - 1
		}
	}
	m.tellMissedBetween(j, from, until)
}

// tellMissedBetween tells of the slots after one time and up to another, if there are any.
func (m *machine) tellMissedBetween(j *job, after, until int64) {
	if first, last := m.next(j, after), m.prev(j, until); first != noSlot && first <= last {
		m.tell(Missed{Job: j.spec.Name, First: first, Last: last})
	}
}
