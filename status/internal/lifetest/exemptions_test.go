package lifetest

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// exemption is a rare case in which a view is known to be wrong. It excuses one disagreement at a
// time, and the life continues. TestExemptionsAreNeeded fails once the example no longer needs it.
type exemption struct {
	name    string
	example string
	applies func(*life, *disagreement) bool
}

var exemptions = []exemption{
	{
		name:    "short history",
		example: "claim-only, every 5m, takes 12m, history 1, fail, up, wait 30m",
		applies: isFailurePushedOut,
	},
	{
		name:    "down just after a deploy",
		example: "every 5m, up, wait 21m, every 24h, canary 1m, wait 1m, blackout, wait 30m",
		applies: isOtherVersionRegistered,
	},
	{
		name:    "slot before a rollback",
		example: "up, wait 80m, every 24h, deploy 1m, wait 3h, revert, deploy 1m, wait 1m",
		applies: isSlotBeforeRollback,
	},
	{
		name:    "history just after a deploy",
		example: "every 5m, up, wait 20m, every 24h, canary 1m, blackout, wait 9m",
		applies: isHistoryOfOtherVersion,
	},
	{
		name:    "return after a deploy",
		example: "every 20m, up, wait 11m, every 5m, canary 5m, blackout, slot 2m, up, wait 5m",
		applies: isSlotBeforeRegistration,
	},
	{
		name:    "only unfinished runs",
		example: "every 1m, takes 12m, overlap, history 3, up, wait 9m, pause-all 10m, wait 1m, resume, wait 1m",
		applies: isHistoryUnfinished,
	},
	{
		name:    "schedule guessed from runs",
		example: "every 47m, up, wait 5m, every 1h, reload, wait 66m, every 5m, deploy 6m",
		applies: isScheduleGuessed,
	},
	{
		name:    "cached history",
		example: "every 20m, timeout 30m, overlap, hang, up, wait 70m",
		applies: isHistoryCached,
	},
}

// isFailurePushedOut: overlapping runs have pushed the newest result out of a short history. With a
// history of one run, any running run does that. The manual tells the reader to raise HistorySize.
func isFailurePushedOut(l *life, d *disagreement) bool {
	size := cmp.Or(l.job.Timing.HistorySize, historyLength)
	hidesFailure := !d.isBetweenViews && d.got == none && d.want == failed
	if !hidesFailure || len(l.calls) <= size {
		return false
	}
	if !l.mayOverlap() {
		return size == 1 && l.lastCall().result == running
	}

	kept := l.calls[len(l.calls)-size:]
	return !slices.ContainsFunc(kept, func(c *call) bool { return c.result == failure })
}

// isOtherVersionRegistered: the job lost its last instance just after a deploy that changed its
// slots. The surviving version needs three minutes to register its schedule again, so missed may
// follow the other version's. So may blocked, for those minutes.
func isOtherVersionRegistered(l *life, d *disagreement) bool {
	if d.want == blocked && !d.isBetweenViews { // the other version may lack the slot that was skipped
		return l.changedAt.Equal(l.deployedAt) && !isOlder(l.deployedAt, registrationDelay)
	}
	if d.isBetweenViews || l.downAfterDeployAt.IsZero() {
		return false
	}

	if d.got == missed { // a slot of the other version counts until the next run
		last := l.lastCall()
		return last == nil || last.start.Before(l.downAfterDeployAt)
	}
	isStillDown := time.Since(l.downAfterDeployAt) < time.Minute
	wasDueWhileDown := !l.missedAt().IsZero() && l.missedAt().Before(l.downAfterDeployAt)
	return d.want == missed && (isStillDown || wasDueWhileDown)
}

// isHistoryOfOtherVersion: for the same reason, the history can be computed from the other version's schedule.
func isHistoryOfOtherVersion(l *life, d *disagreement) bool {
	if d.shown == "" && d.what != missedButNotDue {
		return false
	}

	wasChangedByDeploy := l.changedAt.Equal(l.deployedAt)
	isRegistered := l.hostedAt.Sub(l.changedAt) > registrationDelay
	wasDueBefore := d.shown == unlisted && len(l.changes) > 1 && d.slot.Before(l.changedAt.Add(registrationDelay))
	return (wasChangedByDeploy && !isRegistered && d.slot.After(l.changedAt)) || wasDueBefore
}

// isSlotBeforeRegistration: for the same reason, the surviving version counts as a changed schedule when it
// returns. The slots that passed in that outage are then neither caught up nor shown as missed.
func isSlotBeforeRegistration(l *life, d *disagreement) bool {
	isLost := d.what == owedButNotRun || d.shown == unlisted || d.shown == unknown
	return isLost && d.slot.After(l.changedAt) && d.slot.Before(l.downAfterDeployAt.Add(time.Minute))
}

// isHistoryUnfinished: overlapping runs that have not ended fill the history. Any of them may be older than
// runs that the store has dropped, so the history lists no slots between them.
func isHistoryUnfinished(l *life, d *disagreement) bool {
	size := cmp.Or(l.job.Timing.HistorySize, historyLength)
	if d.shown != unlisted || !l.mayOverlap() || len(l.calls) < size {
		return false
	}

	hasEndedBefore := func(c *call) bool {
		return c.ScheduledAt.Before(d.slot) && c.result != running && c.result != abandoned
	}
	return !slices.ContainsFunc(l.calls[len(l.calls)-size:], hasEndedBefore)
}

// isScheduleGuessed: while two versions replace each other's registration, two runs at consecutive slots of a
// schedule count as proof that the job has had those slots ever since.
func isScheduleGuessed(l *life, d *disagreement) bool {
	if d.what != missedButNotDue || (isOlder(l.changedAt, registrationDelay) && !l.isMixed) {
		return false
	}

	hasNextRun := func(c *call, schedule core.Schedule) bool {
		next := l.findSlot(schedule.Next(c.ScheduledAt))
		return next != nil && next.call != nil && next.at.Before(d.slot)
	}
	return l.hasCall(func(c *call) bool { return hasNextRun(c, l.job.Schedule) || hasNextRun(c, l.edited.Schedule) })
}

// isSlotBeforeRollback: the last run has the current schedule, although another schedule has applied
// since the run's slot. The store has no trace of that, so the slots in between count as missed, and
// the newest can be caught up.
func isSlotBeforeRollback(l *life, d *disagreement) bool {
	if d.what == missedButNotDue || d.what == "started "+slotBeforeSchedule {
		return l.isBeforeRollback(d.slot)
	}
	if !l.isMissedBeforeFirstNewSlot(d) {
		return false
	}

	last := l.lastCall()
	return last.hasScheduleReturned || last.schedule.String() == l.edited.Schedule.String()
}

// isHistoryCached: an older run has ended since the newest run last started or ended. The page's
// list shows that result late, because its cache follows only the newest run.
func isHistoryCached(l *life, d *disagreement) bool {
	isAboutFailed := d.view == page && (d.got == failed || d.want == failed)
	if !isAboutFailed || !l.mayOverlap() {
		return false
	}

	last := l.lastCall()
	return slices.ContainsFunc(l.calls, func(c *call) bool { return c != last && c.end.After(last.start) })
}

// isBeforeRollback reports whether t is a slot by the schedule of an earlier run, and the job's slots have
// changed since t.
func (f *facts) isBeforeRollback(t time.Time) bool {
	hadSlot := func(c *call) bool { return c.Attempt == 1 && c.ScheduledAt.Before(t) && c.schedule.Prev(t).Equal(t) }
	return f.changedAt.After(t) && f.hasCall(hadSlot)
}

// isMissedBeforeFirstNewSlot reports whether d is a false missed, and the last run's slot precedes
// the last change of the job's slots.
func (f *facts) isMissedBeforeFirstNewSlot(d *disagreement) bool {
	last := f.lastCall()
	return !d.isBetweenViews && d.got == missed && last != nil && !last.ScheduledAt.After(f.changedAt)
}
