package core

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// machine decides everything that an instance does. It is pure: no clock, no
// I/O, no goroutine; its randomness and its claim ids come from sources given to
// it. The same inputs always give the same actions.
//
// The inputs are methods: add, remove, tick, stop, handlerReturned and the
// …Answered ones. Each appends to out what the driver must do; the driver takes
// the actions, does them, and hands the answers back. Every call that it makes
// gives exactly one answer. When nothing happens, it calls tick after wake.
//
// The concepts are in files of their own: slot.go (when a job is due), each [part] (what an
// instance has to do with a run: claim.go with verdict.go, attempt.go with finish.go, standby.go),
// byhand.go (runs that a person asks for), jobstatus.go (what it is asked of its jobs),
// admission.go (how much is asked at once), recall.go (what the store says is unfinished),
// catchup.go, stop.go, health.go (the store's answers), clocks.go.
type machine struct {
	machineConfig

	jobs  roster
	terms map[terms]*terms
	slots queue[*job] // by the wall clock, nanoseconds: when a job is to be claimed
	timed queue[part] // by the monotonic clock: when a part wants to be looked at

	handlers map[*attempt]struct{} // running handlers, also of runs that were lost or given up
	occupied int                   // claims in flight, and grants whose handlers have not begun
	pending  int                   // parts that wait for the store: claims, and attempts that confirm or finish

	claims    admission[*claim]
	silent    admission[*claim] // those of jobs whose last claim the store did not answer
	histories admission[*job]

	recall   recallState
	health   healthState
	clocks   clockState
	untold   int     // how often the question for the state of jobs failed since it was answered
	untoldAt instant // when the last one of those was sent
	stopping bool
	graceEnd int64 // monotonic; when running handlers are cancelled

	out []action
}

type machineConfig struct {
	instance  string
	kind      store.Kind
	tellsJobs bool // the store may know more of jobs than their runs
	maxRuns   int  // 0: no bound
	atOnce    int  // claims in flight in each line; 0: mostClaims
	grace     time.Duration
	unseen    time.Duration // sweeps are at most so far apart; 0: once a lease
	rand      *rand.Rand
	seed      uint64 // this instance's: where within a step of jitter it claims, and in which order; 0: as jobs were added
	newID     func() store.ClaimID
}

// longestTimer: then the wall clock is read again, since it may have been
// corrected. A longer wait is a chain.
const longestTimer = time.Minute

func newMachine(cfg machineConfig) *machine {
	return &machine{
		machineConfig: cfg,
		recall:        recallState{watched: make(map[*standby]struct{})},
		slots:         queue[*job]{seed: cfg.seed},
		terms:         make(map[terms]*terms),
		handlers:      make(map[*attempt]struct{}),
		claims:        admission[*claim]{most: cmp.Or(cfg.atOnce, mostClaims)},
		silent:        admission[*claim]{most: cmp.Or(cfg.atOnce, mostClaims)},
		histories:     admission[*job]{most: mostHistories},
	}
}

// actionKind says what the driver must do.
type actionKind uint8

const (
	doClaim   actionKind = iota + 1 // ask the store: claimRequest(claim); answer with claimAnswered
	doBeat                          // heartbeatRequest(attempt); beatAnswered
	doFinish                        // finishRequest(attempt); finishAnswered
	doRecall                        // the unfinished runs of jobs names; recallAnswered
	doHistory                       // the newest attempts of job; historyAnswered
	doLookUp                        // the same of attempt's job; lookedUp
	doJobs                          // what the store knows of lookup's jobs; jobsAnswered
	doStart                         // start attempt's handler; handlerReturned when it returns
	doCancel                        // cancel attempt's handler with cause
	doEvent                         // tell event
	doReply                         // answer click with cause
)

// action is one thing to do, and only the fields of its kind are set.
type action struct {
	kind    actionKind
	claim   *claim
	attempt *attempt
	job     *job
	lookup  *lookup
	names   []string
	cause   error
	event   Event
	click   *click
	timeout time.Duration // of a call
}

func (m *machine) emit(a action) { m.out = append(m.out, a) }
func (m *machine) tell(e Event) {
	if s, skips := e.(Skipped); skips {
		if j := m.jobs.get(s.Job); j != nil {
			j.remember().skipped = e
		}
	}
	m.emit(action{kind: doEvent, event: e})
}
func (m *machine) leases() bool { return m.kind == store.KindLease }
func (m *machine) within(n int64) int64 {
	if n <= 0 {
		return 0
	}
	return m.rand.Int64N(n)
}

// take returns the actions since the last call. The slice is reused.
func (m *machine) take() []action {
	out := m.out
	if m.out = m.out[:0]; cap(out) > mostKept {
		m.out = nil
	}
	return out
}

// dueAtOnce is how many slots one look at the clocks takes care of. What many jobs at one
// instant need done can so begin while the rest is looked at, and no heartbeat waits for all.
const dueAtOnce = claimsInBatch

// tick lets the machine look at the clocks: whatever is due happens. If that is much, wake
// says that there is more.
func (m *machine) tick(now instant) {
	m.observe(now)
	m.noticePause(now)
	for range dueAtOnce {
		j, ok := m.slots.first(now.wall)
		if !ok {
			break
		}
		m.slotDue(now, j) // plans it anew, which takes it from the first place
	}
	for {
		p, ok := m.timed.first(now.mono)
		if !ok {
			break
		}
		p.look(m, now) // moves it too, or takes it out
	}
	m.recallIfDue(now)
	if m.stopping && m.graceEnd > 0 && now.mono >= m.graceEnd {
		m.cancelAll(now)
	}
	m.forgetFailures()
}

// wake returns how long the machine may sleep, at most a minute.
func (m *machine) wake(now instant) time.Duration {
	wait := int64(longestTimer)
	if due, ok := m.slots.next(); ok {
		wait = min(wait, due-now.wall)
	}
	if due, ok := m.timed.next(); ok {
		wait = min(wait, due-now.mono)
	}
	if due, ok := m.recallDue(); ok {
		wait = min(wait, due-now.mono)
	}
	if m.stopping && m.graceEnd > 0 {
		wait = min(wait, m.graceEnd-now.mono)
	}
	wait = max(wait, 0)
	m.clocks.expected = now.mono + wait
	return time.Duration(wait)
}

// full: MaxRuns handlers run, or may begin.
func (m *machine) full() bool { return m.maxRuns > 0 && m.occupied+len(m.handlers) >= m.maxRuns }

// jobNames returns the names of all jobs in order: nothing that an instance does
// may depend on a map's order.
func (m *machine) jobNames() []string {
	names := make([]string, 0, m.jobs.len())
	for j := range m.jobs.all() {
		names = append(names, j.spec.Name)
	}
	slices.Sort(names)
	return names
}

// running returns the attempts whose handlers run, in order.
func (m *machine) running() []*attempt {
	if len(m.handlers) == 0 {
		return nil
	}
	all := make([]*attempt, 0, len(m.handlers))
	for a := range m.handlers {
		all = append(all, a)
	}
	slices.SortFunc(all, func(a, b *attempt) int {
		return cmp.Or(cmp.Compare(a.job.spec.Name, b.job.spec.Name), cmp.Compare(a.slot, b.slot), cmp.Compare(a.number, b.number))
	})
	return all
}

// part is what this instance has to do with a run: it asks for it ([claim]), has it
// ([attempt]), or stands by while another instance has it ([standby]). Each has its own
// timer and answers, and ends by making the next.
type part interface {
	place() *int32
	of() *run
	look(*machine, instant)   // its timer fired: it must move it or remove it
	count(m *machine, by int) // adds it to the machine's counters
}

// run is one (job, slot). An answer that arrives after the part has ended is ignored.
type run struct {
	job     *job
	slot    int64
	at      int32 // ticket of machine.timed
	ended   bool
	repeats bool // it counts in healthState.repeated
}

func (r *run) place() *int32 { return &r.at }
func (r *run) of() *run      { return r }

func newRun(j *job, slot int64) run { return run{job: j, slot: slot, at: -1} }

// parts returns what this instance has to do with the job's runs.
func (j *job) parts() []part {
	if j.listed == nil {
		return nil
	}
	return *j.listed
}

// begin lists a part in its job.
func (m *machine) begin(p part) {
	j := p.of().job
	if j.listed == nil {
		j.listed = new([]part)
	}
	*j.listed = append(*j.listed, p)
	p.count(m, 1)
}

// end forgets a part.
func (m *machine) end(p part) {
	if c, asks := p.(*claim); asks {
		m.replyAll(c, errUnsettled) // unless it has its answer
	}
	m.detach(p)
	m.over(p)
}

// become ends a part and lists the next in its place.
func (m *machine) become(p, next part) {
	j := p.of().job
	j.parts()[slices.Index(j.parts(), p)] = next
	m.over(p)
	next.count(m, 1)
}

func (m *machine) over(p part) {
	r := p.of()
	m.timed.remove(p)
	p.count(m, -1)
	m.noteRepeats(r, false)
	r.ended = true
}

// detach takes a part out of its job's list, so that another instance's attempt
// of the same slot can be watched while a lost handler still runs.
func (m *machine) detach(p part) {
	j := p.of().job
	if i := slices.Index(j.parts(), p); i >= 0 {
		if *j.listed = slices.Delete(*j.listed, i, i+1); len(*j.listed) == 0 {
			j.listed = nil
		}
	}
}
