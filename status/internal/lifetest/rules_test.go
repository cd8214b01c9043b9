package lifetest

import (
	"cmp"
	"slices"
	"time"
)

// This file restates "Jobs that need attention" in docs/operations/monitoring.md. It must not use
// package overview.

type cause string

const (
	none    cause = ""
	blocked cause = "blocked"
	missed  cause = "missed"
	failed  cause = "failed"
)

// The manual says that missed appears after "about five minutes".
const (
	minMissedDelay = 5 * time.Minute
	maxMissedDelay = 8 * time.Minute
)

// expectation is what the rules say about one moment. Where the manual leaves room, a cause is
// allowed but not required.
type expectation struct {
	required cause // the first cause that certainly holds; an allowed cause may be shown instead
	allowed  []cause
}

// expectFromOutside: "With MaxRuns, runs -check can wait that long too".
func (f *facts) expectFromOutside() expectation {
	if f.maxRuns > 0 {
		return f.expect(f.longestCatchUp())
	}
	return f.expect(0)
}

// longestCatchUp returns how long the newest slot can wait before it is missed.
func (f *facts) longestCatchUp() time.Duration {
	if s := f.lastSlot(); s != nil {
		return f.catchUp(s)
	}
	return max(f.job.Timing.CatchUp, 0)
}

// expect applies the rules. A view may wait for catchUp before it reports missed.
func (f *facts) expect(catchUp time.Duration) expectation {
	var e expectation

	// "A paused job has none of these causes."
	if time.Now().Before(f.resumedAt()) || f.isForgotten {
		return e
	}

	add := func(c cause, isCertain, isPossible bool) {
		if isCertain {
			e.required = cmp.Or(e.required, c)
		}
		if isCertain || isPossible {
			e.allowed = append(e.allowed, c)
		}
	}

	// On a claim-only store a job is unchecked, and "such a job can be failed".
	delay := maxMissedDelay + catchUp
	if !f.isClaimOnly {
		add(blocked, f.isBlocked(), f.mayBeBlocked())
		add(missed, f.isMissed(delay), f.mayBeMissed())
	}
	isFailed, mayBeFailed := f.evaluateResults(delay)
	add(failed, isFailed, mayBeFailed)
	return e
}

// isBlocked: "A slot was skipped because of a run that has lasted longer than an hour, and longer
// than twice the longest success". No success in a life lasts half an hour.
func (f *facts) isBlocked() bool {
	last := f.lastCall()
	if last == nil || last.result != running {
		return false
	}

	s := f.lastSlot()
	hasSkipped := s != nil && s.isSure && s.at.After(last.start) && f.circumstancesOf(s).isHeld && !f.circumstancesOf(s).mayBePaused
	return hasSkipped && isOlder(last.start, time.Hour+time.Minute) && !last.wasCutOff(last.executing())
}

func (f *facts) mayBeBlocked() bool {
	return f.hasCall(func(c *call) bool { return c.possibleLease().until.After(time.Now()) && isOlder(c.start, time.Hour) })
}

// isMissed: "A slot is overdue or was missed, or a run has crashed or was handed over, and no instance has
// acted for five minutes."
func (f *facts) isMissed(delay time.Duration) bool {
	// "If a job has missed every slot for a week, runs -check assumes that you have removed the job".
	if isOlder(f.possiblyMissedAt(), 7*24*time.Hour) {
		return false
	}

	last := f.lastCall()
	hasNoHolder := last != nil && last.result == abandoned && f.isOverdue(last.end, delay)
	return hasNoHolder || f.isOverdue(f.missedAt(), delay)
}

// missedAt returns the oldest slot since the last run that certainly should have run, or the zero time. A
// takeover or a retry is no new run, and stopping or closing a run leaves the later slots owed.
func (f *facts) missedAt() time.Time {
	pausedAt := f.lastPausedSlot() // missed ends when "a pause skips a later slot"
	for _, s := range f.slots {
		if !s.at.After(pausedAt) || !f.isOwed(s) {
			continue
		}

		// A slot that can still run is "due", and not overdue, while a run delays it.
		delaysSlot := func(c *call) bool { return c.possibleLease().touches(span{s.at, s.possibleUntil}) }
		if isOlder(s.possibleUntil, maxMissedDelay) || !f.hasCall(delaysSlot) {
			return s.at
		}
	}
	return time.Time{}
}

// lastPausedSlot returns the newest slot that a pause may have skipped, or the zero time.
func (f *facts) lastPausedSlot() time.Time {
	for _, s := range slices.Backward(f.slots) {
		if f.circumstancesOf(s).mayBePaused {
			return s.at
		}
	}
	return time.Time{}
}

// possiblyMissedAt returns the oldest slot since the last run that possibly should have run, or the zero time.
func (f *facts) possiblyMissedAt() time.Time {
	for _, s := range f.slots {
		isOpen := s.followedAt.IsZero() && s.closedAt.IsZero() && !s.wasForgotten
		if isOpen && !f.circumstancesOf(s).isSkipped() {
			return s.at
		}
	}
	return time.Time{}
}

func (f *facts) mayBeMissed() bool {
	// A crashed run counts from its last heartbeat, which is less than a minute before the crash.
	const minAge = minMissedDelay - time.Minute
	hasNoHolder := func(c *call) bool {
		mayBeOpen := c.result == running || c.result == doubtful || c.result == abandoned
		isLongCutOff := c.wasCutOff(c.executing()) && isOlder(c.start, minAge)
		mayHaveRenewed := c.result == running && !c.wasCutOff(around(time.Now(), margin))
		return mayBeOpen && (isOlder(c.end, minAge) || (isLongCutOff && !mayHaveRenewed))
	}

	// A triggered run can be handed over to instances that do not exist.
	isTriggerUnheld := isOlder(f.triggeredAt, minAge)
	return isOlder(f.possiblyMissedAt(), minMissedDelay) || isTriggerUnheld || f.hasCall(hasNoHolder)
}

// resultOrders are the meanings of "newest", which differ if runs overlap or a slot is run again.
var resultOrders = []func(a, b *call) int{
	func(a, b *call) int { return a.start.Compare(b.start) },
	func(a, b *call) int { return a.end.Compare(b.end) },
	func(a, b *call) int { return cmp.Compare(a.Slot, b.Slot) },
}

// evaluateResults: "The newest result is a failure, a timeout, or a crash after which the run is not
// restarted." The job is certainly failed if that holds in all resultOrders.
func (f *facts) evaluateResults(delay time.Duration) (isFailed, mayBeFailed bool) {
	results := slices.DeleteFunc(slices.Clone(f.calls), func(c *call) bool {
		return c.result == running || c.result == continued
	})

	// A run whose holder is cut off looks crashed.
	if f.hasCall(func(c *call) bool { return c.result == running && c.wasCutOff(c.executing()) && c.in.outages.isOpen() }) {
		return false, true
	}

	isFailed = true
	for _, order := range resultOrders {
		slices.SortStableFunc(results, order)
		isCertain, isPossible := f.endsInFailure(results, delay)
		isFailed = isFailed && isCertain
		mayBeFailed = mayBeFailed || isPossible
	}
	return isFailed, mayBeFailed
}

func (f *facts) endsInFailure(results []*call, delay time.Duration) (isCertain, isPossible bool) {
	for _, c := range slices.Backward(results) {
		switch c.result {
		case failure:
			return true, true
		case success, stopped: // "A run that an operator stopped is no failure."
			return false, isPossible
		case doubtful:
			return false, true
		}

		// The run is abandoned. The handler cannot see whether the store has closed it.
		isPossible = true
		isNotRestarted := c.hasCrashed && !f.isClaimOnly && f.isOverdue(c.end, delay)
		if isNotRestarted {
			return true, true
		}
	}
	return false, isPossible
}

// mayCauseHaveEnded reports whether something that can end a cause has happened since about t. In the
// column "Ends when", only a run, an action or a paused slot does, so a cause never ends merely because time passes.
func (f *facts) mayCauseHaveEnded(t time.Time) bool {
	isRollingOut := f.isMixed || t.Sub(f.changedAt) <= registrationDelay
	return isRollingOut || t.Sub(f.lastHandlerAt) <= time.Minute || t.Sub(f.lastPausedSlot()) <= 2*time.Minute
}

// isOverdue reports whether the delay has passed both since t and since the last pause.
func (f *facts) isOverdue(t time.Time, delay time.Duration) bool {
	return isOlder(t, delay) && time.Since(f.resumedAt()) > delay
}

// resumedAt returns when the last pause ends or has ended.
func (f *facts) resumedAt() time.Time { return latest(f.pauses.end(), f.allPauses.end()) }

// isCloseNeeded reports whether the job certainly needs attention for something that close must end.
func (f *facts) isCloseNeeded() bool {
	required := f.expectFromOutside().required
	s := f.findSlot(f.missedAt())
	isOnlyOverdue := required == missed && s != nil && time.Now().Before(s.possibleUntil)
	return (required == missed || required == failed) && !isOnlyOverdue && !f.mayRefuseClose()
}

// mayRefuseClose: close fails while "a retry is running" or "a manual run is requested".
func (f *facts) mayRefuseClose() bool {
	isRunning := func(c *call) bool { return (c.Retry > 0 || c.Manual) && c.possibleLease().until.After(time.Now()) }
	servesTrigger := func(c *call) bool { return c.Manual && c.Attempt == 1 && !c.start.Before(f.lastTriggeredAt) }
	mayBeRequested := !f.lastTriggeredAt.IsZero() && !f.hasCall(servesTrigger)
	return mayBeRequested || f.hasCall(isRunning)
}

// isOverdueSlot: "The slot is older than MaxLate, and no pause or run delays it."
func (f *facts) isOverdueSlot(s *slot) bool {
	now := time.Now()
	isDelayed := now.Before(f.resumedAt()) || f.hasCall(func(c *call) bool { return c.possibleLease().until.After(now) })
	return f.isOwed(s) && isOlder(s.at, maxLate+10*time.Second) && now.Before(s.owedUntil) && !isDelayed
}
