package core

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// JobStatus is what an instance knows of one of its jobs without asking the store.
type JobStatus struct {
	Name     string
	Schedule string      // as text, with its time zone
	Next     []time.Time // the next slots, at most three, in the schedule's zone
	Runs     []RunStatus // what the instance has to do with runs, oldest slot first; none: it waits for the next slot
	// Paused says by whom and why the job is paused, as in "paused by kim: the relay is
	// down"; empty if it is not, as far as the store told this instance. It tells when a slot
	// is claimed; [store.Jobs] tells at any time.
	Paused      string
	PausedUntil time.Time // zero: for good, or longer than [store.MaxLease]
	Skipped     *Skipped  // the last slots that this instance did not run, and why; nil if there were none
}

// Doing is what an instance has to do with a run.
type Doing string

const (
	Claiming   Doing = "claiming"    // it asks the store for the run, or whether it still has it
	Running    Doing = "running"     // the handler runs
	Finishing  Doing = "finishing"   // the handler is done, and the store is to record it
	StandingBy Doing = "standing by" // another instance has the run, and this one watches its lease
)

// RunStatus is a run with which an instance has to do.
type RunStatus struct {
	Doing   Doing
	Slot    int64         // Unix milliseconds
	Attempt int           // 0: not known
	Holder  string        // who has the run: this instance or the one that it stands by for; empty if not known
	Since   time.Time     // when the handler began, or this instance to stand by; zero while it claims
	Left    time.Duration // until the lease ends if nobody renews it; 0 on claim-only backends
}

// Jobs returns what this instance knows of its jobs, by name, without asking the store.
// What all instances did [store.Jobs] and [Scheduler.History] tell.
func (s *Scheduler) Jobs() []JobStatus {
	s.mu.Lock()
	waiting := slices.Clone(s.waiting)
	s.mu.Unlock()
	var jobs []JobStatus
	var schedules []Schedule
	s.look(func(m *machine, now instant) { jobs, schedules = m.jobStatus(now) })
	for _, j := range waiting { // for the store; one that came meanwhile has them now
		if !slices.ContainsFunc(jobs, func(has JobStatus) bool { return has.Name == j.Name }) {
			jobs, schedules = append(jobs, JobStatus{Name: j.Name}), append(schedules, j.Schedule)
		}
	}
	for i, schedule := range schedules { // not where leases are renewed: there may be many
		if schedule != nil {
			guarded(func() { jobs[i].plan(schedule, s.opts.Now()) })
		}
	}
	slices.SortFunc(jobs, func(a, b JobStatus) int { return strings.Compare(a.Name, b.Name) })
	return jobs
}

// look lets f read the machine, also before Run and after it.
func (s *Scheduler) look(f func(*machine, instant)) {
	s.mu.Lock()
	m, started := s.m, s.started
	var asked []input
	if !started { // what was asked of it until now is done to another one
		m, asked = s.newMachine(), s.inbox.peek()
	}
	s.mu.Unlock()
	if !started {
		for _, in := range asked { // schedules are foreign code: no lock is held
			if a, adds := in.(addition); adds { // its job is for the machine that will run
				in = addition{newJob(a.spec.Name), a.spec}
			}
			in.apply(m, s.now())
		}
		f(m, s.now())
		return
	}
	seen := make(chan struct{})
	s.tell(inputFunc(func(m *machine, now instant) {
		f(m, now)
		close(seen)
	}))
	select {
	case <-seen:
	case <-s.ended:
		f(m, s.now())
	}
}

// plan computes what is next.
func (j *JobStatus) plan(s Schedule, now time.Time) {
	j.Schedule = s.String()
	for at := now; len(j.Next) < 3; {
		next := s.Next(at)
		if !next.After(at) {
			return
		}
		j.Next, at = append(j.Next, next), next
	}
}

// jobStatus returns what there is to tell of all jobs, in any order, but their plans; and the
// schedules for these, nil for one that panicked.
func (m *machine) jobStatus(now instant) ([]JobStatus, []Schedule) {
	jobs, schedules := make([]JobStatus, 0, m.jobs.len()), make([]Schedule, 0, m.jobs.len())
	for j := range m.jobs.all() {
		status := JobStatus{Name: j.spec.Name, Runs: m.runStatus(now, j)}
		if j.past != nil {
			j.past.tell(now, &status)
		}
		var schedule Schedule
		if j.broken() {
			status.Schedule = j.text()
		} else {
			schedule = j.spec.Schedule
		}
		jobs, schedules = append(jobs, status), append(schedules, schedule)
	}
	return jobs, schedules
}

func (h *past) tell(now instant, status *JobStatus) {
	if h.skipped != nil {
		s := h.skipped.(Skipped)
		status.Skipped = &s
	}
	if p := h.paused; p != nil && p.until.After(now.time()) {
		status.Paused = p.text
		if p.until != pausedForGood {
			status.PausedUntil = p.until
		}
	}
}

func (m *machine) runStatus(now instant, j *job) []RunStatus {
	var runs []RunStatus
	for _, p := range j.parts() {
		r := RunStatus{Doing: Claiming, Slot: p.of().slot}
		switch p := p.(type) {
		case *attempt:
			r.Attempt, r.Holder = p.number, m.instance
			switch p.phase {
			case running:
				r.Doing = Running
			case finishing:
				r.Doing = Finishing
			}
			if p.started != (instant{}) {
				r.Since = p.started.time()
			}
			if m.leases() {
				r.Left = max(p.leaseLeft(now), 0)
			}
		case *standby:
			if p.wish == nil {
				r = RunStatus{StandingBy, p.slot, p.number, p.holder, p.since.time(), time.Duration(max(p.over-now.mono, 0))}
			}
		}
		runs = append(runs, r)
	}
	slices.SortFunc(runs, func(a, b RunStatus) int { return cmp.Compare(a.Slot, b.Slot) })
	return runs
}

// pause is what the store told of a job's pause.
type pause struct {
	text  string
	until time.Time // on this instance's clock
	told  int64     // when, Unix milliseconds
}

// pausedForGood is later than any pause that ends.
var pausedForGood = time.Unix(1<<55, 0)

// notePause takes what a pause says of itself, or nothing.
func (j *job) notePause(now instant, p store.Pause, storeNow int64) {
	switch {
	case !p.Stands(storeNow):
		if j.past != nil {
			j.past.paused = nil
		}
	case p.Until == store.Forever:
		j.remember().paused = &pause{p.String(), pausedForGood, now.ms()}
	default:
		j.remember().paused = &pause{p.String(), now.time().Add(late(p.Until, storeNow)), now.ms()}
	}
}

// noteClaim takes what the answer to a claim says of the job's pause.
func (j *job) noteClaim(now instant, c *claim, ans *store.ClaimAnswer) {
	switch {
	case ans.Paused && ans.Left >= store.MaxLease:
		j.remember().paused = &pause{ans.Holder, pausedForGood, now.ms()}
	case ans.Paused:
		j.remember().paused = &pause{ans.Holder, now.time().Add(ans.Left), now.ms()}
	case j.past == nil || j.past.paused == nil || c.hand != nil || c.after != 0:
	case ans.Verdict == store.VerdictWon:
		j.past.paused = nil
	case (ans.Verdict == store.VerdictRunning || ans.Verdict == store.VerdictFinished) && c.slot > j.past.paused.told:
		j.past.paused = nil // or nobody would have been granted it; an older slot was maybe before the pause
	}
}
