package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// recallState: once a lease, and at least each 10 s, the unfinished runs of all jobs are
// recalled (a sweep); while any run is watched, those of its job, at least once a heartbeat.
type recallState struct {
	watched  map[*standby]struct{}
	leases   shortest
	beats    shortest // heartbeats
	maxLates shortest
	sweepAt  int64 // monotonic
	beatAt   int64 // monotonic
	inFlight bool
	sweeping bool // the recall in flight is a sweep
	again    bool // and another one was asked for since
	sent     instant
	next     int64         // monotonic: when the one after it is expected to be sent
	took     time.Duration // the last one
	tries    int
}

func (s *recallState) addJob(t *Timing) {
	s.leases.add(t.Lease)
	s.beats.add(t.Heartbeat)
	s.maxLates.add(t.MaxLate)
}

func (s *recallState) removeJob(t *Timing) {
	s.leases.remove(t.Lease)
	s.beats.remove(t.Heartbeat)
	s.maxLates.remove(t.MaxLate)
}

// sweepNow asks for a sweep. One that is in flight does not do: it may not name
// a job that was added since.
func (s *recallState) sweepNow(now instant) {
	s.sweepAt, s.again = now.mono, true
}

// mostUnseen is how long a run may wait that was handed over where no instance watched it,
// such as one that a person asked for.
const mostUnseen = 10 * time.Second

func (m *machine) sweepEvery() time.Duration {
	return min(m.recall.leases.least, cmp.Or(m.unseen, store.MaxLease))
}

// manyNames: with more jobs, a sweep asks for the whole namespace instead of
// naming each.
const manyNames = 1000

// recalls reports whether this instance asks for unfinished runs, again and again.
func (m *machine) recalls() bool { return m.leases() && !m.stopping && m.jobs.len() > 0 }

// recallDue returns when the next recall is due; ok is false if none is.
func (m *machine) recallDue() (due int64, ok bool) {
	s := &m.recall
	if !m.recalls() || s.inFlight {
		return 0, false
	}
	due = s.sweepAt
	if len(s.watched) > 0 {
		due = min(due, s.beatAt)
	}
	return due, true
}

func (m *machine) recallIfDue(now instant) {
	due, ok := m.recallDue()
	if !ok || now.mono < due {
		return
	}
	s := &m.recall
	s.inFlight, s.sent, s.next = true, now, now.mono+int64(max(m.watchedBeat(), s.took))
	s.sweeping = now.mono >= s.sweepAt
	if s.sweeping {
		s.again = false
	}
	m.emit(action{kind: doRecall, names: m.recallNames(s.sweeping), timeout: min(max(s.beats.least, time.Second), 10*time.Second)})
}

// recallNames are the jobs to recall; nil stands for all of the namespace.
func (m *machine) recallNames(sweep bool) []string {
	if m.jobs.len() > manyNames && sweep {
		return nil
	}
	if sweep {
		return m.jobNames()
	}
	names := make([]string, 0, len(m.recall.watched))
	for b := range m.recall.watched {
		if m.recall.asksFor(b) {
			names = append(names, b.job.spec.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// asksFor reports whether the recall in flight is about a watched run. One that can wait for
// the next is left out: a run with a short heartbeat is no reason to ask for thousands. It
// names the same jobs when the answer comes: the runs of a job have one heartbeat, and one
// that is watched since then is due no sooner than the others.
func (s *recallState) asksFor(b *standby) bool { return s.sweeping || s.dueFor(b) <= s.next }

// dueFor is when a watched run is to be recalled, monotonic.
func (s *recallState) dueFor(b *standby) int64 {
	return cmp.Or(b.asked, min(b.since.mono, s.sent.mono)) + int64(b.job.spec.Timing.Heartbeat)
}

// nextBeat is when the first of them is.
func (s *recallState) nextBeat() int64 {
	if len(s.watched) == 0 {
		return s.sent.mono + int64(s.beats.least)
	}
	first := int64(never)
	for b := range s.watched {
		first = min(first, s.dueFor(b))
	}
	return first
}

// recallAnswered takes the store's answer to a doRecall.
func (m *machine) recallAnswered(now instant, ans store.UnfinishedAnswer, err error) {
	m.observe(now)
	s := &m.recall
	asked := s.again
	m.heard(now, "recall", s.sent, ans.Now, err)
	s.inFlight, s.took = false, now.since(s.sent)
	if err != nil {
		s.tries++
		s.beatAt = now.mono + int64(m.backoff(s.tries, s.beats.least))
		if s.sweeping {
			s.sweepAt = s.beatAt
		}
		return
	}
	s.tries = 0
	defer func() { s.beatAt = max(s.nextBeat(), now.mono) }()
	// A sweep whose answer says that the store is back need not be repeated.
	swept := s.sweeping && !asked
	if swept {
		s.sweepAt, s.again = max(s.sent.mono+int64(m.sweepEvery()), now.mono), false
	}
	if m.stopping {
		return
	}
	m.dropEnded(now, ans.Runs)
	for i := range ans.Runs {
		m.noteUnfinished(now, &ans.Runs[i])
	}
	if swept {
		m.catchUp(now, ans.Runs)
	}
}

// noteUnfinished watches a run that the store says is unfinished, or learns more
// of one that is watched already.
func (m *machine) noteUnfinished(now instant, u *store.UnfinishedRun) {
	j := m.jobs.get(u.Job)
	if j == nil {
		return
	}
	j.noteGranted(u.Newest)
	left := u.Left
	if !u.Open {
		left = 0
	}
	if c, asks := j.find(u.Slot).(*claim); asks && c.state != inFlight && (c.early || c.state == lined) { // it need not wait
		if m.isUs(u.Holder) {
			m.timed.sooner(c, now.mono) // granted to us, and not heard
		} else {
			m.standBy(now, c, u.Attempt, u.Holder, left)
		}
		return
	}
	if b := m.watch(now, j, u.Slot, u.Attempt, u.Holder, left); b != nil {
		b.leaseEnd, b.asked = u.End, m.recall.sent.mono
	}
}

// watchedBeat is the shortest heartbeat of the jobs whose runs are watched: another job that
// is due each second is no reason to ask for those each moment.
func (m *machine) watchedBeat() time.Duration {
	least := store.MaxLease
	for b := range m.recall.watched {
		least = min(least, b.job.spec.Timing.Heartbeat)
	}
	return least
}

// dropEnded forgets watched runs that the store did not list: they ended. What
// began to be watched after the question was sent is not judged by the answer.
func (m *machine) dropEnded(now instant, runs []store.UnfinishedRun) {
	s := &m.recall
	if len(s.watched) == 0 {
		return
	}
	type key struct {
		job  string
		slot int64
	}
	listed := make(map[key]struct{}, len(runs))
	for i := range runs {
		listed[key{runs[i].Job, runs[i].Slot}] = struct{}{}
	}
	for _, name := range m.recallNames(false) {
		j := m.jobs.get(name)
		for i := len(j.parts()) - 1; i >= 0; i-- {
			b, watches := j.parts()[i].(*standby)
			if !watches || b.since.mono >= s.sent.mono {
				continue
			}
			b.asked = s.sent.mono
			if _, there := listed[key{name, b.slot}]; !there && !m.mayBeGranted(now, b) {
				m.end(b)
			}
		}
	}
}

// shortest is the shortest of the durations that are in it; most are alike.
type shortest struct {
	least time.Duration // 0: none is in it
	count map[time.Duration]int
}

func (s *shortest) add(d time.Duration) {
	if s.count == nil {
		s.count = make(map[time.Duration]int)
	}
	if s.count[d]++; s.least == 0 || d < s.least {
		s.least = d
	}
}

func (s *shortest) remove(d time.Duration) {
	if s.count[d]--; s.count[d] > 0 {
		return
	}
	delete(s.count, d)
	if len(s.count) == 0 {
		s.least = 0
	} else if d == s.least {
		s.least = slices.Min(slices.Collect(maps.Keys(s.count)))
	}
}
