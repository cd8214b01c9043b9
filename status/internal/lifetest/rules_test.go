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
	return isOlder(last.start, time.Hour+time.Minute) && f.skippedAt.After(last.start)
}

func (f *facts) mayBeBlocked() bool {
	return slices.ContainsFunc(f.calls, func(c *call) bool { return c.result == running && isOlder(c.start, time.Hour) })
}

// isMissed: "For five minutes, a slot has not run, or a crashed or handed-over run has had no holder."
func (f *facts) isMissed(delay time.Duration) bool {
	// "After a week of missed slots, the job counts as removed".
	if isOlder(f.maybeDueAt, 7*24*time.Hour) {
		return false
	}

	last := f.lastCall()
	hasNoHolder := last != nil && last.result == abandoned && f.isOverdue(last.end, delay)
	return hasNoHolder || f.isOverdue(f.dueAt, delay)
}

func (f *facts) mayBeMissed() bool {
	// A crashed run counts from its last heartbeat, which is less than a minute before the crash.
	hasNoHolder := func(c *call) bool { return c.result == abandoned && isOlder(c.end, minMissedDelay-time.Minute) }

	// A triggered run can be handed over to instances that do not exist.
	isTriggerUnheld := isOlder(f.triggeredAt, minMissedDelay-time.Minute)
	return isOlder(f.maybeDueAt, minMissedDelay) || isTriggerUnheld || slices.ContainsFunc(f.calls, hasNoHolder)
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
// column "Ends when", only a run or an action does, so a cause never ends merely because time passes.
func (f *facts) mayCauseHaveEnded(t time.Time) bool {
	isRollingOut := f.isMixed || t.Sub(f.changedAt) <= 4*time.Minute
	return isRollingOut || t.Sub(f.lastHandlerAt) <= time.Minute
}

// isOverdue reports whether the delay has passed both since t and since the last pause.
func (f *facts) isOverdue(t time.Time, delay time.Duration) bool {
	return isOlder(t, delay) && time.Since(f.resumedAt()) > delay
}

// resumedAt returns when the last pause ends or has ended.
func (f *facts) resumedAt() time.Time {
	if f.pausedUntil.After(f.allPausedUntil) {
		return f.pausedUntil
	}
	return f.allPausedUntil
}

func isOlder(t time.Time, age time.Duration) bool { return !t.IsZero() && time.Since(t) > age }
