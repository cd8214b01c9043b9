package lifetest

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// facts is what has happened in a life, as the handler and the steps saw it. A zero time means never.
type facts struct {
	isClaimOnly bool
	job         core.Job // as it is deployed
	edited      core.Job // as the next rollout deploys it
	isMixed     bool     // a deploy is in progress, so instances have both versions
	isForgotten bool

	calls         []*call   // in the order of their starts
	lastHandlerAt time.Time // when a call last started or ended

	dueAt       time.Time // the oldest slot since the last run that certainly should have run
	maybeDueAt  time.Time // the oldest slot since the last run that possibly should have run
	skippedAt   time.Time // the newest slot, if a running handler was in its way
	triggeredAt time.Time // the oldest trigger since the last run

	pausedUntil       time.Time
	allPausedUntil    time.Time
	changedAt         time.Time // when a rollout last changed the job's slots
	deployedAt        time.Time // when a deploy last ended
	hostedAt          time.Time // the last minute in which an instance had the job
	downAfterDeployAt time.Time // the last minute of an outage that began just after a deploy with a change
}

// call is one call of the handler.
type call struct {
	core.Run
	schedule   string // of the instance that made the call
	start, end time.Time
	result     result
	hasCrashed bool
}

type result string

const (
	running   result = "running"
	success   result = "success"
	failure   result = "failure"   // an error or a timeout
	stopped   result = "stopped"   // by the operator
	abandoned result = "abandoned" // by a crash or a shutdown, so the run has no holder
	continued result = "continued" // abandoned, and then taken over by another call
)

func (f *facts) recordStart(c *call) {
	for _, earlier := range f.calls {
		isSameRun := earlier.Slot == c.Slot && earlier.Rerun == c.Rerun
		if earlier.result == abandoned && isSameRun && earlier.Attempt == c.Attempt-1 {
			earlier.result = continued
		}
	}

	c.start = time.Now()
	c.result = running
	f.calls = append(f.calls, c)
	f.lastHandlerAt = c.start

	f.dueAt = time.Time{}
	f.triggeredAt = time.Time{}

	// A re-run or a takeover of an older slot need not make up for a missed one.
	isOlderTakeover := c.Attempt > 1 && c.ScheduledAt.Before(f.maybeDueAt)
	if !c.Rerun && !isOlderTakeover {
		f.maybeDueAt = time.Time{}
	}
}

func (f *facts) recordEnd(c *call, err error, hasCrashed bool) {
	c.end = time.Now()
	c.hasCrashed = hasCrashed
	f.lastHandlerAt = c.end

	switch {
	case hasCrashed, errors.Is(err, core.ErrStopped):
		c.result = abandoned
	case errors.Is(err, core.ErrLost):
		c.result = stopped
	case err != nil:
		c.result = failure
	default:
		c.result = success
	}
}

// recordClosed records that the operator has stopped a run. If the run has a holder, recordEnd does that.
func (f *facts) recordClosed(token store.Token) {
	for _, c := range f.calls {
		if c.result == abandoned && c.Token == token {
			c.result = stopped
			f.dueAt = time.Time{}
		}
	}
}

// recordForgotten leaves maybeDueAt alone, because a slot that was missed before may count again
// when the job returns.
func (f *facts) recordForgotten() {
	f.isForgotten = true
	f.dueAt = time.Time{}
}

// recordRollout records that an instance gets the edited job, or that such an instance is rolled back.
func (f *facts) recordRollout() {
	now := time.Now()
	f.isForgotten = false

	// After a change, the slots of the other version need not count.
	if !haveSameSlots(f.job, f.edited) {
		f.dueAt = time.Time{}
		f.skippedAt = time.Time{}
		f.changedAt = now
	}

	// A one-off job that is deployed after its time may count as missed.
	if schedule := f.edited.Schedule; schedule.Next(now).IsZero() {
		f.maybeDueAt = cmp.Or(f.maybeDueAt, schedule.Prev(now))
	}
}

// recordMinute records the slot at a full minute, if there is one, just before its run can start.
func (f *facts) recordMinute(minute time.Time) {
	isSlot := hasSlot(f.job, minute) || (f.isMixed && hasSlot(f.edited, minute))
	if !isSlot {
		return
	}

	// A one-off job is only delayed by a pause of all jobs, or by a run that is in its way.
	recurs := !f.job.Schedule.Next(minute).IsZero()
	isPaused := minute.Before(f.pausedUntil) || (recurs && minute.Before(f.allPausedUntil))

	f.skippedAt = time.Time{}
	switch {
	case f.isForgotten:
	case isPaused:
		f.dueAt = time.Time{}
	case recurs && f.isInTheWay(running, minute):
		// During a change of schedule, the other version may not have this slot.
		if !f.isMixed || haveSameSlots(f.job, f.edited) {
			f.skippedAt = minute
		}
	case f.isMixed, f.isInTheWay(running, minute), f.isInTheWay(abandoned, minute):
		f.maybeDueAt = cmp.Or(f.maybeDueAt, minute)
	default:
		f.dueAt = cmp.Or(f.dueAt, minute)
		f.maybeDueAt = cmp.Or(f.maybeDueAt, minute)
	}
}

// recordHosting records whether an instance has the job in this minute.
func (f *facts) recordHosting(isHosted bool) {
	wasChangedByDeploy := !f.deployedAt.IsZero() && f.changedAt.Equal(f.deployedAt)
	switch {
	case isHosted:
		f.hostedAt = time.Now()
	case wasChangedByDeploy && f.hostedAt.Sub(f.deployedAt) < 4*time.Minute:
		f.downAfterDeployAt = time.Now()
	}
}

// isInTheWay reports whether a call with the given result may hold a lease that excludes the slot.
func (f *facts) isInTheWay(r result, slot time.Time) bool {
	if f.job.Timing.Overlap == core.OverlapAllow {
		return false
	}
	return slices.ContainsFunc(f.calls, func(c *call) bool {
		mayHoldLease := c.end.IsZero() || slot.Sub(c.end) < time.Minute
		return c.result == r && mayHoldLease
	})
}

// lastCall returns the call that started last, or nil.
func (f *facts) lastCall() *call {
	if len(f.calls) == 0 {
		return nil
	}
	return f.calls[len(f.calls)-1]
}

func hasSlot(job core.Job, t time.Time) bool {
	isInWindow := !t.Before(job.Start) && (job.End.IsZero() || !t.After(job.End))
	return job.Schedule != nil && isInWindow && job.Schedule.Prev(t).Equal(t)
}

func haveSameSlots(a, b core.Job) bool {
	haveSameWindow := a.Start.Equal(b.Start) && a.End.Equal(b.End)
	return a.Schedule != nil && haveSameWindow && a.Schedule.String() == b.Schedule.String()
}
