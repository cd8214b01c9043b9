package lifetest

import (
	"cmp"
	"slices"
	"time"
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
		name:    "later slot paused",
		example: "up, down, slot 9m, pause, slot 100s, resume, wait 10m",
		applies: isLaterSlotPaused,
	},
	{
		name:    "cached history",
		example: "every 20m, timeout 30m, overlap, hang, up, wait 70m",
		applies: isHistoryCached,
	},
}

// isFailurePushedOut: overlapping runs have pushed the newest result out of a short history. With a
// history of one run, any running run does that. This is the only exemption that the manual mentions,
// because the reader can raise HistorySize.
func isFailurePushedOut(l *life, d *disagreement) bool {
	size := cmp.Or(l.job.Timing.HistorySize, 100)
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
// follow the other version's.
func isOtherVersionRegistered(l *life, d *disagreement) bool {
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

	const delay = 4 * time.Minute
	wasChangedByDeploy := l.changedAt.Equal(l.deployedAt)
	isRegistered := l.hostedAt.Sub(l.changedAt) > delay
	wasDueBefore := d.shown == unlisted && d.slot.Before(l.changedAt.Add(delay))
	return (wasChangedByDeploy && !isRegistered && d.slot.After(l.changedAt)) || wasDueBefore
}

// isLaterSlotPaused: missed ends once a pause has skipped a later slot. The history still shows the missed slot.
func isLaterSlotPaused(l *life, d *disagreement) bool {
	if d.want != missed {
		return false
	}

	for _, s := range slices.Backward(l.slots) {
		if l.circumstancesOf(s).mayBePaused {
			isMissedSince := l.isOverdue(l.missedAfter(s.at), maxMissedDelay+l.longestCatchUp())
			return s.followedAt.IsZero() && !isMissedSince
		}
	}
	return false
}

// isSlotBeforeRollback: the last run has the current schedule, although another schedule has applied
// since the run's slot. The store has no trace of that, so the slots in between count as missed, and
// the newest can be caught up.
func isSlotBeforeRollback(l *life, d *disagreement) bool {
	if d.what == missedButNotDue || d.what == "started "+slotBeforeSchedule {
		return l.isBeforeRollback(d.slot)
	}
	return l.isMissedBeforeFirstNewSlot(d) && l.lastCall().schedule.String() == l.edited.Schedule.String()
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
	hadSlot := func(c *call) bool { return c.ScheduledAt.Before(t) && c.schedule.Prev(t).Equal(t) }
	return f.changedAt.After(t) && f.hasCall(hadSlot)
}

// isMissedBeforeFirstNewSlot reports whether d is a false missed, and the last run's slot precedes
// the last change of the job's slots.
func (f *facts) isMissedBeforeFirstNewSlot(d *disagreement) bool {
	last := f.lastCall()
	return !d.isBetweenViews && d.got == missed && last != nil && !last.ScheduledAt.After(f.changedAt)
}
