package core

import (
	"math"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// job is a job in the machine. Most of its life it only waits for its next
// slot, so it is small.
type job struct {
	// What is looked at for each slot comes first, and together: with many jobs
	// reading a job from memory is most of the work.
	at      int32   // ticket of machine.slots
	fresh   bool    // catch-up is to be looked at
	judging bool    // the history is asked whether a slot was missed
	looked  bool    // whether slots were missed before it was added
	won     bool    // it was granted a run: the store knows our fingerprint
	slot    int64   // the next slot, Unix milliseconds
	listed  *[]part // see parts
	past    *past   // nil: nothing

	spec    spec
	added   int64 // when it was added, Unix milliseconds
	granted int64 // newest slot known to have been granted, here or elsewhere, or skipped beside one that was held
}

// spec is a [Job], checked, with all defaults filled in.
type spec struct {
	Name     string
	Schedule Schedule
	Handler  Handler
	*terms
}

// terms are what most jobs have in common, and is kept once for them.
type terms struct {
	Timing        Timing
	Timeout       time.Duration
	OnUnconfirmed OnUnconfirmed
	maxEarly      time.Duration
}

// termsOf returns those of a job whose slots are at least gap apart.
func (m *machine) termsOf(j Job, gap time.Duration) *terms {
	if len(m.terms) > m.jobs.len() { // those of jobs that were removed
		clear(m.terms)
	}
	t := terms{j.Timing, j.Timeout, j.OnUnconfirmed, maxEarly(gap)}
	shared := m.terms[t]
	if shared == nil {
		shared = &t
		m.terms[t] = shared
	}
	return shared
}

// past is what a job has once something happened to it.
type past struct {
	removed bool
	broken  bool    // its schedule panicked: no more slots are planned
	silent  bool    // the store did not answer its last claim
	ahead   bool    // it is fresh only because the store's clock had not reached the slot
	missed  int64   // newest slot skipped because the store could not be asked
	judged  int64   // the slot for which its history is asked
	asked   instant // when that was
	buried  bool    // under runs from when the clocks were ahead: it is read whole
	warned  string  // the fingerprint of another schedule that was told
	skipped Event   // the last [Skipped], or nil
	paused  *pause  // the one that the store told of, or nil
}

// remember returns the job's past, to be written to.
func (j *job) remember() *past {
	if j.past == nil {
		j.past = &past{missed: noSlot}
	}
	return j.past
}

func (j *job) removed() bool { return j.past != nil && j.past.removed }
func (j *job) broken() bool  { return j.past != nil && j.past.broken }
func (j *job) silent() bool  { return j.past != nil && j.past.silent }
func (j *job) ahead() bool   { return j.past != nil && j.past.ahead }

func (j *job) missed() int64 {
	if j.past == nil {
		return noSlot
	}
	return j.past.missed
}

// fingerprint and text are those of the schedule, which is asked each time: they are needed
// once a slot, and would take as much memory as the rest.
func (j *job) fingerprint() (fp string) {
	guarded(func() { fp = fingerprint(j.spec.Schedule) })
	return fp
}

func (j *job) text() (text string) {
	guarded(func() { text = scheduleText(j.spec.Schedule) })
	return text
}

func (j *job) place() *int32 { return &j.at }

const noSlot = store.MinSlot - 1

// lastSlot is the last one that is planned, a day before the wall clock's
// nanoseconds overflow in the year 2262.
const lastSlot = (math.MaxInt64 - int64(24*time.Hour)) / int64(time.Millisecond)

// newJob returns one that is not added yet. Its name never changes, and is all that others
// than the machine may read.
func newJob(name string) *job { return &job{spec: spec{Name: name}, at: -1, granted: noSlot} }

// add plans a new job, as spec says.
func (m *machine) add(now instant, j *job, spec Job) {
	m.observe(now)
	if m.stopping {
		return
	}
	var gap time.Duration
	panicked := guarded(func() { gap = spec.Schedule.MinGap() })
	j.spec.Schedule, j.spec.Handler, j.spec.terms = spec.Schedule, spec.Handler, m.termsOf(spec, gap)
	j.added, j.fresh = now.ms(), spec.Timing.CatchUp > 0
	m.jobs.put(j)
	if panicked != "" {
		m.setAside(j, panicked)
	}
	m.recall.addJob(&j.spec.Timing)
	m.plan(j, m.next(j, now.ms()))
	if m.leases() {
		m.recall.sweepNow(now)
	}
}

// remove forgets a job. Its running handlers go on and are finished as usual.
func (m *machine) remove(now instant, name string) {
	m.observe(now)
	j := m.jobs.remove(name)
	if j == nil {
		return
	}
	j.remember().removed = true
	m.recall.removeJob(&j.spec.Timing)
	m.letGo(now, j, SkipRemoved)
}

// letGo plans a job no more, names the slots that were due, and ends what only waits. Calls
// in flight and granted runs go on.
func (m *machine) letGo(now instant, j *job, reason SkipReason) {
	m.slots.remove(j)
	m.skipDue(now, j, reason)
	for i := len(j.parts()) - 1; i >= 0; i-- {
		switch p := j.parts()[i].(type) {
		case *standby:
			m.end(p)
		case *claim:
			if p.state != inFlight {
				m.skip(p, unlessUnknown(p, reason), 0)
				m.end(p)
			}
		}
	}
}

// skipDue names the slots that are due and not asked for yet: they are in their jitter.
func (m *machine) skipDue(now instant, j *job, reason SkipReason) {
	slot, last, ms := j.slot, j.slot, now.ms()
	if slot == noSlot || slot > ms || j.find(slot) != nil {
		return
	}
	if following := m.next(j, slot); following != noSlot && following <= ms {
		last = max(m.prev(j, ms), following)
	}
	m.tell(Skipped{Job: j.spec.Name, Slot: slot, Last: last, Reason: reason})
}

// plan sets the job's timer for a slot, or for none.
func (m *machine) plan(j *job, slot int64) {
	if j.slot = slot; slot == noSlot {
		m.slots.remove(j)
		return
	}
	following := m.next(j, slot)
	if j.broken() {
		j.slot = noSlot
		return
	}
	delay := m.jitter(j, j.slot)
	if following != noSlot {
		// Where a clock change makes a gap smaller than the nominal one, the
		// jitter windows of two slots must still not meet.
		delay = min(delay, (wallMs(following)-wallMs(j.slot)-1)/2)
	}
	due := wallMs(j.slot) + delay
	if due < wallMs(j.slot) {
		due = math.MaxInt64
	}
	m.slots.set(j, due)
}

// next returns the schedule's first slot after the given one. A schedule is
// foreign code: one that does not move forward has no further slot, nor has one
// that panics.
func (m *machine) next(j *job, after int64) int64 {
	t := time.UnixMilli(after)
	for range 2 { // the first may be the given slot again, before its fraction was cut
		if t = m.ask(j, Schedule.Next, t); t.IsZero() {
			return noSlot
		}
		if n := t.UnixMilli(); n > after {
			if n > lastSlot {
				return noSlot
			}
			return n
		}
	}
	return noSlot
}

// prev returns the schedule's newest slot at or before the given time, also one
// that only its fraction puts after it.
func (m *machine) prev(j *job, at int64) int64 {
	t := m.ask(j, Schedule.Prev, time.UnixMilli(at+1).Add(-1))
	if t.IsZero() {
		return noSlot
	}
	if n := t.UnixMilli(); n <= at && n >= store.MinSlot {
		return n
	}
	return noSlot
}

// ask asks a job's schedule, which may panic. The zero time is no slot.
func (m *machine) ask(j *job, method func(Schedule, time.Time) time.Time, t time.Time) (slot time.Time) {
	if j.broken() {
		return time.Time{}
	}
	defer func() {
		if v := recover(); v != nil {
			slot = time.Time{}
			m.setAside(j, textOf(v))
		}
	}()
	return method(j.spec.Schedule, t)
}

// setAside plans a job no more. What it has under way goes on, and so do the other
// jobs: one bad schedule must not take them down.
func (m *machine) setAside(j *job, panicked string) {
	j.remember().broken, j.fresh, j.slot = true, false, noSlot
	m.slots.remove(j)
	m.tell(ScheduleBroken{Job: j.spec.Name, Panic: panicked})
}

// slotDue: a slot's jitter is over. Only the newest slot that is due is claimed:
// a stale run after a newer one helps nobody.
func (m *machine) slotDue(now instant, j *job) {
	slot, ms := j.slot, now.ms()
	following := m.next(j, slot)
	if following != noSlot && ms >= following {
		newest := max(m.prev(j, ms), following)
		reason := SkipSuperseded
		if late(ms, slot) > j.spec.Timing.MaxLate {
			reason = SkipLate
		}
		m.tell(Skipped{Job: j.spec.Name, Slot: slot, Last: max(m.prev(j, newest-1), slot), Reason: reason, By: late(ms, slot)})
		slot, following = newest, m.next(j, newest)
	}
	m.giveUpBefore(now, j, slot)
	m.plan(j, following)
	if by := late(ms, slot); by > j.spec.Timing.MaxLate {
		m.tell(Skipped{Job: j.spec.Name, Slot: slot, Last: slot, Reason: SkipLate, By: by})
		return
	}
	if j.find(slot) != nil {
		return // already watched, or asked for by catch-up
	}
	until := slot + j.spec.Timing.MaxLate.Milliseconds()
	if j.slot != noSlot {
		until = min(until, j.slot)
	}
	m.askFor(now, j, slot, store.ReasonScheduled, until)
}

// find returns what this instance has to do with a slot of the job, or nil.
func (j *job) find(slot int64) part {
	for _, p := range j.parts() {
		if p.of().slot == slot {
			return p
		}
	}
	return nil
}

// noteGranted takes a slot that the store says was granted, if it can be one.
func (j *job) noteGranted(slot int64) {
	if isSlot(slot) {
		j.granted = max(j.granted, slot)
	}
}

// isSlot reports whether a slot that a store names is one of the protocol.
func isSlot(slot int64) bool { return slot >= store.MinSlot && slot <= store.MaxSlot }

// late is the time from a slot to now. It stops at the longest duration, 292 years;
// what a store names, or never, is further away than that.
func late(nowMs, slot int64) time.Duration {
	const most = math.MaxInt64 / int64(time.Millisecond)
	const far = math.MaxInt64 / 2 // so that the difference does not overflow
	by := max(-far, min(nowMs, far)) - max(-far, min(slot, far))
	return time.Duration(max(-most, min(by, most))) * time.Millisecond
}

// jitterSteps are the steps in which a jitter is drawn, by their edges in parts of it. The jobs
// of a slot that draw the same step are claimed at the same moment, in one batch: drawn freely,
// a thousand claims would be a thousand calls. Who is first in a step wins all that nobody
// claimed before, so the early steps, where most is won, are narrow.
var jitterSteps = [...]int64{0, 1, 3, 6, 10, jitterParts}

const jitterParts = 15

// jitter draws how long this instance waits, in [0, the job's jitter), before it claims a
// slot. Where within a step it claims is the same for all jobs of the slot, and another in
// each step, on each instance and at each slot: for one job the delay is as random as one that
// is drawn freely, and the batches of two instances seldom meet.
func (m *machine) jitter(j *job, slot int64) int64 {
	part := int64(j.spec.Timing.Jitter) / jitterParts
	if part == 0 {
		return 0
	}
	step, drawn := 0, m.within(jitterParts)
	for jitterSteps[step+1] <= drawn {
		step++
	}
	from, to := jitterSteps[step]*part, jitterSteps[step+1]*part
	return from + int64(mix(mix(m.seed^uint64(slot))+uint64(step))%uint64(to-from))
}

// mix is the finalizer of splitmix64: numbers that differ by little become numbers that have
// nothing in common.
func mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
