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
		example: "every 5m, up, wait 20m, every 24h, canary 1m, blackout, wait 30m",
		applies: isOtherVersionRegistered,
	},
	{
		name:    "slot before a rollback",
		example: "up, wait 80m, every 24h, deploy 1m, wait 3h, revert, deploy 1m",
		applies: isSlotBeforeRollback,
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
	hidesFailure := d.view != page && d.got == none && d.want == failed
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
	if d.view == page || l.downAfterDeployAt.IsZero() {
		return false
	}

	if d.got == missed { // a slot of the other version counts until the next run
		last := l.lastCall()
		return last == nil || last.start.Before(l.downAfterDeployAt)
	}
	isStillDown := time.Since(l.downAfterDeployAt) < time.Minute
	wasDueWhileDown := !l.dueAt.IsZero() && l.dueAt.Before(l.downAfterDeployAt)
	return d.want == missed && (isStillDown || wasDueWhileDown)
}

// isSlotBeforeRollback: the last run has the current schedule, although another schedule has applied
// since the run's slot. The store has no trace of that, so the slots in between count as missed.
func isSlotBeforeRollback(l *life, d *disagreement) bool {
	return l.isMissedBeforeFirstNewSlot(d) && l.lastCall().schedule == l.edited.Schedule.String()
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

// isMissedBeforeFirstNewSlot reports whether d is a false missed, and the last run's slot precedes
// the last change of the job's slots.
func (f *facts) isMissedBeforeFirstNewSlot(d *disagreement) bool {
	last := f.lastCall()
	return d.view != page && d.got == missed && last != nil && !last.ScheduledAt.After(f.changedAt)
}

func (f *facts) mayOverlap() bool { return f.isClaimOnly || f.job.Timing.Overlap == core.OverlapAllow }
