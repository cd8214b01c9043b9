package lifetest

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// The default timing of docs/reference/settings.md.
const (
	lease   = 30 * time.Second
	maxLate = time.Minute
	margin  = 3 * time.Second // covers Jitter
)

// registrationDelay is the time after a deploy in which the store may still have the other version's schedule.
const registrationDelay = 4 * time.Minute

// facts is what has happened in a life, as the handler and the steps saw it. A zero time means never.
type facts struct {
	isClaimOnly bool
	maxRuns     int
	job         core.Job // as it is deployed
	edited      core.Job // as the next rollout deploys it
	isMixed     bool     // a deploy is in progress, so instances have both versions
	isForgotten bool

	calls         []*call   // in the order of their starts
	lastHandlerAt time.Time // when a handler of any job last started, or a call ended
	slots         []*slot   // oldest first
	slotsUntil    time.Time // the last minute that recordSlots has examined

	unserved  spans // no instance that was up had the job, capacity and a connection to the store
	pauses    spans // of the job
	allPauses spans // of all jobs
	changes   spans // rollouts that changed the job's slots, and times in which the job was forgotten

	triggeredAt       time.Time // the oldest trigger since the last run
	lastTriggeredAt   time.Time
	changedAt         time.Time // when a rollout last changed the job's slots
	deployedAt        time.Time // when a deploy last ended
	hostedAt          time.Time // the last minute in which an instance had the job
	downAfterDeployAt time.Time // the last minute of an outage that began just after a deploy with a change
}

// call is one call of the handler.
type call struct {
	core.Run
	in         *instance
	schedule   core.Schedule // of the instance that made the call
	start, end time.Time
	result     result
	unsent     result // the handler's result, while the instance waits for the store to send it
	hasCrashed bool
	stoppedAt  time.Time // when the operator stopped or closed the run

	hasScheduleReturned bool // a later rollout has brought this call's schedule back
}

type result string

const (
	running   result = "running"
	success   result = "success"
	failure   result = "failure"   // an error or a timeout
	stopped   result = "stopped"   // or closed, by the operator
	abandoned result = "abandoned" // by a crash or a shutdown, so the run has no holder
	continued result = "continued" // taken over by another call
	doubtful  result = "doubtful"  // the store may have the handler's result, or count the run as crashed
)

// executing returns the time in which the handler ran.
func (c *call) executing() span { return span{c.start, cmp.Or(c.end, forever)} }

// wasCutOff reports whether the call's instance lacked the store in the given time, or so shortly before
// that the instance may not have reconnected.
func (c *call) wasCutOff(during span) bool {
	return c.in.outages.touch(span{during.from.Add(-lease), during.until})
}

// hasEndedUnseen reports whether the store could not learn of the handler's end when it happened.
func (c *call) hasEndedUnseen() bool {
	return !c.end.IsZero() && (c.hasCrashed || c.wasCutOff(around(c.end, time.Millisecond)))
}

// possibleLease returns the longest time in which the call can have had a lease.
func (c *call) possibleLease() span {
	if c.hasEndedUnseen() {
		return c.executing().extendedBy(lease)
	}
	return c.executing()
}

// isFirstOfSlot reports whether the call is the start of a slot by the schedule.
func (c *call) isFirstOfSlot() bool { return c.Attempt == 1 && !c.Manual && c.Retry == 0 }

func (f *facts) recordStart(c *call) {
	isTakeover := false
	for _, earlier := range f.calls {
		isSameRun := earlier.Slot == c.Slot && earlier.Rerun == c.Rerun && earlier.Retry == c.Retry
		hasResult := earlier.result == success || earlier.result == failure || earlier.result == stopped
		if isSameRun && !hasResult && earlier.Attempt < c.Attempt {
			earlier.result = continued
			isTakeover = true
		}
		earlier.unsent = "" // the store may now reject that result
	}

	c.start = time.Now()
	c.result = running
	f.calls = append(f.calls, c)
	f.lastHandlerAt = c.start
	f.triggeredAt = time.Time{}
	f.recordSlots(c.start)

	// The first call of a triggered run can be its attempt 2, so the number does not identify a takeover.
	if !isTakeover && c.Retry == 0 {
		f.recordNewRun(c)
	}
}

func (f *facts) recordEnd(c *call, err error) {
	c.end = time.Now()
	c.hasCrashed = c.in.hasCrashed.Load()
	f.lastHandlerAt = c.end
	if c.result == continued {
		return
	}

	switch {
	case c.hasCrashed, err != nil && c.in.isStopping && c.stoppedAt.IsZero():
		c.result = abandoned
	case errors.Is(err, core.ErrLost), errors.Is(err, core.ErrStopped):
		c.result = stopped
	case err != nil:
		c.result = failure
	default:
		c.result = success
	}

	// While a holder is cut off, an instance or the operator can end its run as crashed.
	mayBeLost := c.wasCutOff(c.executing()) && (c != f.lastCall() || !c.stoppedAt.IsZero() || errors.Is(err, core.ErrLost))
	switch {
	case mayBeLost:
		c.result = doubtful
	case c.hasEndedUnseen() && !c.hasCrashed:
		c.unsent = c.result
		c.result = doubtful
	}
}

// recordLateResults: "the instance keeps the result in memory and sends it when the store is back".
func (f *facts) recordLateResults() {
	c := f.lastCall()
	if c == nil || c.unsent == "" {
		return
	}

	isUp := !c.in.isStopping && !c.in.hasCrashed.Load()
	hasOtherInstanceServed := f.unserved.leaveGap(c.in.outages[len(c.in.outages)-1], time.Second)
	if isUp && !hasOtherInstanceServed && isOlder(c.in.outages.end(), lease) {
		c.result = c.unsent
		c.unsent = ""
		f.lastHandlerAt = time.Now()
	}
}

// recordStopped records that the operator has stopped the run with the token.
func (f *facts) recordStopped(token store.Token, at time.Time) {
	for _, c := range f.calls {
		if c.Token != token {
			continue
		}

		c.stoppedAt = at
		c.unsent = ""
		if c.result == abandoned {
			c.result = stopped
		}
	}
}

// recordClosed: "Closing ends everything for which the job needs attention", except for an overdue slot.
func (f *facts) recordClosed() {
	now := time.Now()
	for _, c := range f.calls {
		c.unsent = ""
		switch {
		case c.result == success || c.result == stopped || c.result == continued:
		case c.result == running:
			if c.wasCutOff(around(now, margin)) { // the run may look crashed
				c.stoppedAt = now
			}
		case c.possibleLease().until.After(now): // the run may look alive
			c.result = doubtful
		default:
			c.result = stopped
			c.stoppedAt = now
		}
	}

	for _, s := range f.slots {
		if now.After(s.possibleUntil) {
			s.closedAt = cmp.Or(s.closedAt, now)
		}
		s.mayBeClosed = s.mayBeClosed || now.After(s.owedUntil)
	}
}

func (f *facts) recordForgotten() {
	f.isForgotten = true
	f.recordChange()
}

// recordRollout records that an instance gets the edited job, or that such an instance is rolled back.
func (f *facts) recordRollout() {
	now := time.Now()
	if !haveSameSlots(f.job, f.edited) {
		if c := f.lastCall(); c != nil {
			c.hasScheduleReturned = c.hasScheduleReturned || c.schedule.String() == f.edited.Schedule.String()
		}
		f.changedAt = now
		f.recordChange()
	}
	if f.isForgotten {
		f.recordChange()
	}
	f.isForgotten = false

	// A one-off job that is deployed after its time may count as missed.
	if schedule := f.edited.Schedule; schedule.Next(now).IsZero() {
		f.recordPastOneOff(schedule.Prev(now))
	}
}

// recordHosting records whether an instance has the job and reaches the store in this minute.
func (f *facts) recordHosting(isHosted bool) {
	wasChangedByDeploy := !f.deployedAt.IsZero() && f.changedAt.Equal(f.deployedAt)
	switch {
	case isHosted:
		f.hostedAt = time.Now()
	case wasChangedByDeploy && f.hostedAt.Sub(f.deployedAt) < registrationDelay:
		f.downAfterDeployAt = time.Now()
	}
}

// lastCall returns the call that started last, or nil.
func (f *facts) lastCall() *call {
	if len(f.calls) == 0 {
		return nil
	}
	return f.calls[len(f.calls)-1]
}

func (f *facts) hasCall(matches func(*call) bool) bool { return slices.ContainsFunc(f.calls, matches) }

func (f *facts) mayOverlap() bool { return f.isClaimOnly || f.job.Timing.Overlap == core.OverlapAllow }

func hasSlot(job core.Job, t time.Time) bool {
	isInWindow := !t.Before(job.Start) && (job.End.IsZero() || !t.After(job.End))
	return job.Schedule != nil && isInWindow && job.Schedule.Prev(t).Equal(t)
}

func haveSameSlots(a, b core.Job) bool {
	haveSameWindow := a.Start.Equal(b.Start) && a.End.Equal(b.End)
	return a.Schedule != nil && haveSameWindow && a.Schedule.String() == b.Schedule.String()
}
