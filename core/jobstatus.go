package core

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// JobStatus is an instance's local view of one of its jobs.
type JobStatus struct {
	Name     string
	Schedule string      // the schedule as text, with its time zone
	Next     []time.Time // up to three upcoming slots, in the schedule's time zone
	Runs     []RunStatus // the runs that the instance is involved in, oldest slot first
	// Paused gives the requester and the reason of the job's pause, as in "paused by kim: the relay
	// is down", or is empty if this instance knows of no pause. The instance learns of a pause when
	// it claims a slot; use [store.Jobs] for the current state.
	Paused      string
	PausedUntil time.Time // zero if the pause is indefinite or longer than [store.MaxLease]
	Skipped     *Skipped  // the slots that this instance skipped most recently, or nil
}

// Doing is an instance's role in a run.
type Doing string

const (
	Claiming   Doing = "claiming"    // the instance is requesting the run, or confirming that it holds it
	Running    Doing = "running"     // the handler is running
	Finishing  Doing = "finishing"   // the handler is done and the outcome is being recorded
	StandingBy Doing = "standing by" // another instance holds the run, and this instance watches its lease
)

// RunStatus describes a run that an instance is involved in.
type RunStatus struct {
	Doing   Doing
	Slot    int64         // Unix milliseconds
	Attempt int           // 0 if unknown
	Holder  string        // the instance that holds the run; empty if unknown
	Since   time.Time     // when the handler or the standby started; zero while claiming
	Left    time.Duration // time until the lease expires unless it is renewed; 0 on claim-only backends
}

// Jobs returns this instance's view of its jobs, sorted by name, without contacting the store. Use
// [store.Jobs] and [Scheduler.History] for the runs of all instances.
func (s *Scheduler) Jobs() []JobStatus {
	s.mu.Lock()
	waiting := slices.Clone(s.deferredJobs)
	s.mu.Unlock()
	var jobs []JobStatus
	var schedules []Schedule
	s.withMachine(func(m *machine, now instant) { jobs, schedules = m.jobStatus(now) })
	for _, j := range waiting { // the machine may have received them since they were copied
		if !slices.ContainsFunc(jobs, func(has JobStatus) bool { return has.Name == j.Name }) {
			jobs, schedules = append(jobs, JobStatus{Name: j.Name}), append(schedules, j.Schedule)
		}
	}
	for i, schedule := range schedules { // done here so that many schedules do not delay lease renewals
		if schedule != nil {
			safeCall(func() { jobs[i].fillSchedule(schedule, s.opts.Now()) })
		}
	}
	slices.SortFunc(jobs, func(a, b JobStatus) int { return strings.Compare(a.Name, b.Name) })
	return jobs
}

// withMachine calls f with read access to the machine, and also works before and after Run.
func (s *Scheduler) withMachine(f func(*machine, instant)) {
	s.mu.Lock()
	m, started := s.m, s.started
	var queuedInputs []input
	if !started { // replay the queued inputs on a temporary machine
		m, queuedInputs = s.newMachine(), s.inbox.peek()
	}
	s.mu.Unlock()
	if !started {
		for _, in := range queuedInputs { // inputs call user schedules, so s.mu must not be held
			if a, adds := in.(addJobInput); adds { // the original job value belongs to the real machine
				in = addJobInput{newJob(a.spec.Name), a.spec}
			}
			in.apply(m, s.now())
		}
		f(m, s.now())
		return
	}
	seen := make(chan struct{})
	s.enqueue(inputFunc(func(m *machine, now instant) {
		f(m, now)
		close(seen)
	}))
	select {
	case <-seen:
	case <-s.loopDone:
		f(m, s.now())
	}
}

// fillSchedule sets j.Schedule and j.Next from s.
func (j *JobStatus) fillSchedule(s Schedule, now time.Time) {
	j.Schedule = s.String()
	for at := now; len(j.Next) < 3; {
		next := s.Next(at)
		if !next.After(at) {
			return
		}
		j.Next, at = append(j.Next, next), next
	}
}

// jobStatus returns the status of all jobs, unordered, and their schedules, from which the caller
// fills in Schedule and Next. The schedule of a disabled job is nil.
func (m *machine) jobStatus(now instant) ([]JobStatus, []Schedule) {
	jobs, schedules := make([]JobStatus, 0, len(m.jobs)), make([]Schedule, 0, len(m.jobs))
	for _, j := range m.jobs {
		status := JobStatus{Name: j.spec.Name, Runs: m.runStatus(now, j)}
		if j.extra != nil {
			j.extra.fillStatus(now, &status)
		}
		var schedule Schedule
		if j.disabled() {
			status.Schedule = j.scheduleText()
		} else {
			schedule = j.spec.Schedule
		}
		jobs, schedules = append(jobs, status), append(schedules, schedule)
	}
	return jobs, schedules
}

func (h *jobExtra) fillStatus(now instant, status *JobStatus) {
	if h.skipped != nil {
		s := h.skipped.(Skipped)
		status.Skipped = &s
	}
	if p := h.paused; p != nil && p.until.After(now.time()) {
		status.Paused = p.text
		if p.until != pausedForever {
			status.PausedUntil = p.until
		}
	}
}

func (m *machine) runStatus(now instant, j *job) []RunStatus {
	var runs []RunStatus
	for _, p := range j.runStates() {
		r := RunStatus{Doing: Claiming, Slot: p.base().slot}
		switch p := p.(type) {
		case *attempt:
			r.Attempt, r.Holder = p.number, m.instance
			switch p.phase {
			case phaseRunning:
				r.Doing = Running
			case phaseFinishing:
				r.Doing = Finishing
			}
			if p.started != (instant{}) {
				r.Since = p.started.time()
			}
			if m.hasLeases() {
				r.Left = max(p.leaseLeft(now), 0)
			}
		case *standby:
			if p.unknownClaim == nil {
				r = RunStatus{StandingBy, p.slot, p.number, p.holder, p.since.time(), time.Duration(max(p.leaseExpiry-now.mono, 0))}
			}
		}
		runs = append(runs, r)
	}
	slices.SortFunc(runs, func(a, b RunStatus) int { return cmp.Compare(a.Slot, b.Slot) })
	return runs
}

// pauseInfo is a job's pause as the store last reported it.
type pauseInfo struct {
	text       string
	until      time.Time // on this instance's clock
	reportedAt int64     // when the store reported it, in Unix milliseconds
}

// pausedForever is the value of pauseInfo.until for an indefinite pause.
var pausedForever = time.Unix(1<<55, 0)

// recordPause records p as the job's pause, or clears the pause if p is not active.
func (j *job) recordPause(now instant, p store.Pause, storeNow int64) {
	switch {
	case !p.Stands(storeNow):
		if j.extra != nil {
			j.extra.paused = nil
		}
	case p.Until == store.Forever:
		j.ensureExtra().paused = &pauseInfo{p.String(), pausedForever, now.ms()}
	default:
		j.ensureExtra().paused = &pauseInfo{p.String(), now.time().Add(elapsed(p.Until, storeNow)), now.ms()}
	}
}

// updatePauseFromClaim updates the job's pause from the response to a claim.
func (j *job) updatePauseFromClaim(now instant, c *claim, ans *store.ClaimAnswer) {
	switch {
	case ans.Paused && ans.Left >= store.MaxLease:
		j.ensureExtra().paused = &pauseInfo{ans.Holder, pausedForever, now.ms()}
	case ans.Paused:
		j.ensureExtra().paused = &pauseInfo{ans.Holder, now.time().Add(ans.Left), now.ms()}
	case j.extra == nil || j.extra.paused == nil || c.manual != nil || c.after != 0:
	case ans.Verdict == store.VerdictWon:
		j.extra.paused = nil
	case (ans.Verdict == store.VerdictRunning || ans.Verdict == store.VerdictFinished) && c.slot > j.extra.paused.reportedAt:
		j.extra.paused = nil // a slot after the pause was reported has been granted, so the pause has ended
	}
}
