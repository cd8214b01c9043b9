package lifetest

import (
	"cmp"
	"slices"
	"time"
)

// This file restates "Which slots run" in docs/reference/guarantees.md, and "Retry a failed slot later" in
// docs/guides/errors-and-retries.md. It must use neither package control nor package overview.

const (
	// pauseDelay: "No scheduled run starts more than 15 s after pause -all".
	pauseDelay = 15 * time.Second
	// recovery covers a reconnection, and the wait for the holders after an outage or a start.
	recovery = 45 * time.Second
	// chance is the time without an obstacle in which an instance must start a run. It covers a poll.
	chance = 15 * time.Second
)

// These disagreements have exemptions.
const (
	slotBeforeSchedule = "a slot from before its schedule"
	owedButNotRun      = "did not run an owed slot"
)

// verifyStart reports a call that has just started although it must not.
func (l *life) verifyStart(c *call) {
	if reason := l.forbidStart(c); reason != "" {
		l.disagree(&disagreement{view: fleet, what: "started " + reason, slot: c.ScheduledAt})
	}
}

// forbidStart returns why the call must not start, or "".
func (f *facts) forbidStart(c *call) string {
	isSameAttempt := func(other *call) bool {
		return other != c && !other.Manual && other.Slot == c.Slot && other.Retry == c.Retry && other.Attempt == c.Attempt
	}
	justNow := span{c.start.Add(-pauseDelay), c.start}

	switch {
	case c.Manual:
		return ""
	case f.hasCall(isSameAttempt):
		return "an attempt twice"
	case f.pauses.contain(justNow), f.allPauses.contain(justNow):
		return "a run during a pause"
	case c.Attempt > 1:
		return f.forbidTakeover(c)
	case c.Retry > 0:
		return f.forbidRetry(c)
	}
	return f.forbidSlot(c)
}

func (f *facts) forbidSlot(c *call) string {
	// "The slot can still run if the pause or the other run ends before the slot's claim reaches the store."
	if !isOlder(c.ScheduledAt, maxLate+10*time.Second) {
		return ""
	}

	s := f.findSlot(c.ScheduledAt)
	if s == nil {
		isNewJob := len(f.calls) == 1
		if isNewJob {
			return ""
		}
		return slotBeforeSchedule
	}

	// An instance that was up when the slot was closed can still start it "within about a minute".
	mayMissClosure := c.in.startedAt.Before(s.closedAt) && !isOlder(s.closedAt, time.Minute+chance)

	switch circumstances := f.circumstancesOf(s); {
	case circumstances.isPaused:
		return "a paused slot"
	case circumstances.isHeld:
		return "an overlapped slot"
	case !s.closedAt.IsZero() && s.isSure && !mayMissClosure:
		return "a closed slot"
	case s.isSure && c.start.After(s.possibleUntil):
		return "a slot that is too old"
	case s.isSure && s.wasShownAsMissed:
		return "a slot that runs had shown as missed"
	case s.isSure && s.followedAt.Before(c.start):
		return "a slot after a newer run"
	}
	return ""
}

// forbidTakeover: "no instance restarts the run" that an operator has stopped or closed.
func (f *facts) forbidTakeover(c *call) string {
	isStopped := func(other *call) bool {
		return other.Slot == c.Slot && other.Retry == c.Retry && !other.Manual && other.result == stopped
	}
	if f.hasCall(isStopped) {
		return "a run that was stopped or closed"
	}
	return ""
}

func (f *facts) forbidRetry(c *call) string {
	var previous *call
	for _, other := range f.calls {
		if other.Slot == c.Slot && other.Retry == c.Retry-1 && !other.Manual {
			previous = other
		}
	}

	switch {
	case previous == nil || previous.result == success:
		return "a retry without a failure"
	case isOlder(c.ScheduledAt, f.job.Timing.RetryFor+maxLate):
		return "a retry after RetryFor"
	case previous.result == stopped && isOlder(previous.stoppedAt, maxLate+chance):
		return "a retry of a closed slot" // "A retry that is already due can start once, within about a minute"
	}
	return ""
}

// verifyProgress reports a slot or a retry that has not started although it had its chance. It is called in
// every minute, so only the last two slots can have had a new chance.
func (l *life) verifyProgress() {
	for _, s := range l.slots[max(len(l.slots)-2, 0):] {
		if l.isOwed(s) && l.hadChance(span{s.at, s.owedUntil}) {
			l.disagree(&disagreement{view: fleet, what: owedButNotRun, slot: s.at})
		}
	}

	if last := l.lastCall(); last != nil && l.hadChance(l.retryWindow(last)) {
		l.disagree(&disagreement{view: fleet, what: "did not retry a failed slot", slot: last.ScheduledAt})
	}
}

// isOwed reports whether the slot has not run, and none of the cases in which "a slot does not run" can
// hold, except for its age.
func (f *facts) isOwed(s *slot) bool {
	isOpen := s.isSure && s.followedAt.IsZero() && s.repeatedAt.IsZero() && !s.mayBeClosed
	return isOpen && !f.circumstancesOf(s).mayBeSkipped()
}

// retryWindow returns the time in which a retry must follow the last call. The span is empty if none must.
func (f *facts) retryWindow(c *call) span {
	s := f.findSlot(c.ScheduledAt)
	isRetried := c.result == failure && !c.Manual && f.job.Timing.RetryFor > 0 && !f.isClaimOnly
	if !isRetried || s == nil || !s.isSure || f.lastTriggeredAt.After(s.at) {
		return span{}
	}

	// "Retries end RetryFor after the slot, or halfway to the next slot if that is sooner."
	limit := s.at.Add(f.job.Timing.RetryFor)
	if s.recurs() {
		limit = earliest(limit, s.at.Add(s.next.Sub(s.at)/2))
	}

	// "The first retry starts within a minute or two, and the delay then doubles up to an hour."
	delay := min(2*time.Minute<<min(c.Retry, 5), time.Hour)
	failedAt := c.end
	if c.hasEndedUnseen() {
		failedAt = c.in.outages.end().Add(lease)
	}
	return span{failedAt.Add(delay), limit.Add(-time.Minute)}
}

// hadChance reports whether, in the past part of the window, an instance could have started a run. "An
// outage, a restart, a stalled process and MaxRuns only delay an owed slot".
func (f *facts) hadChance(window span) bool {
	window.until = earliest(window.until, time.Now())
	if !window.from.Before(window.until) {
		return false
	}

	obstacles := slices.Concat(f.unserved.extendedBy(recovery), f.pauses.extendedBy(pauseDelay), f.allPauses.extendedBy(pauseDelay))
	for _, c := range f.calls {
		// A takeover is no obstacle, because a crashed run ends "if a newer slot can run instead". No slot
		// can during a pause, which does not hold back a manual run.
		isLaterTakeover := c.Attempt > 1 && c.start.After(window.from.Add(margin)) && !f.mayBePausedAt(c.start)
		if held := c.possibleLease(); !isLaterTakeover && !f.mayOverlap() && held.touches(window) {
			obstacles = append(obstacles, held.extendedBy(chance))
		}
	}
	return obstacles.leaveGap(window, chance)
}

func (f *facts) mayBePausedAt(t time.Time) bool {
	justBefore := span{t.Add(-pauseDelay), t}
	return f.pauses.touch(justBefore) || f.allPauses.touch(justBefore)
}

// reason is why a slot did not run, in the words of "States of slots and runs" in monitoring.md.
type reason string

const (
	unlisted   reason = "not listed"
	waiting    reason = "waiting"
	wasPaused  reason = "paused"
	overlapped reason = "overlap"
	wasMissed  reason = "missed"
	unknown    reason = "not known"
)

// allowedReasons returns what the history may say about a slot that has not run.
func (f *facts) allowedReasons(s *slot) []reason {
	var allowed []reason
	allow := func(r reason, isPossible bool) {
		if isPossible {
			allowed = append(allowed, r)
		}
	}

	c := f.circumstancesOf(s)
	mustWait := f.isOwed(s) && time.Now().Before(s.owedUntil)
	mayWait := !s.isSure || (time.Now().Before(s.possibleUntil) && s.followedAt.IsZero() && s.closedAt.IsZero())

	allow(wasPaused, c.mayBePaused)
	allow(overlapped, c.mayBeHeld)
	allow(wasMissed, !c.isSkipped() && !mustWait)
	allow(waiting, !c.isSkipped() && mayWait)

	// "The schedule may have been different, or a run crashed at an unknown time."
	allow(unknown, !s.isSure || f.isNearChange(s) || f.isInLastLease(s))

	// "Slots that did not run are computed from the job's schedule", which is the current one.
	allow(unlisted, !s.isSure)
	return allowed
}

// isNearChange reports whether the job's slots changed between the scheduled runs before and after s.
func (f *facts) isNearChange(s *slot) bool {
	gap := span{until: forever}
	for _, c := range f.calls {
		switch {
		case !c.isFirstOfSlot():
		case c.ScheduledAt.Before(s.at):
			gap.from = c.ScheduledAt
		default:
			gap.until = earliest(gap.until, c.start)
		}
	}

	// The first deploy is no change.
	return f.changes[1:].touch(gap)
}

// isInLastLease reports whether the slot is within a lease of the moment at which a holder stopped renewing.
func (f *facts) isInLastLease(s *slot) bool {
	moment := around(s.at, lease+margin)
	return f.hasCall(func(c *call) bool {
		isNear := func(t time.Time) bool { return moment.contains(span{t, t}) }
		lostStore := func(outage span) bool { return isNear(outage.from) }
		return c.possibleLease().touches(moment) && ((c.hasCrashed && isNear(c.end)) || slices.ContainsFunc(c.in.outages, lostStore))
	})
}

// allowedDuration returns the range of durations that may be shown for a call that has ended, and whether
// one must be shown.
func (c *call) allowedDuration() (shortest, longest time.Duration, isRequired bool) {
	took := cmp.Or(c.end, time.Now()).Sub(c.start)
	if c.hasEndedUnseen() || c.wasCutOff(c.executing()) {
		// Stop ends the run in the store if the holder does not respond, and the handler continues.
		untilStopped := cmp.Or(c.stoppedAt, forever).Sub(c.start)
		return min(took-lease, untilStopped), took + lease + margin, false
	}
	return took - margin, took + margin, c.result == success || c.result == failure
}
