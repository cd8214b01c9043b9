package history

import (
	"math"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// effectWindows returns the interval in which each call to a lease store can have taken effect. For
// slow calls this is much shorter than from Call to Return, which speeds up the search. With a
// monotonic clock, a job's writes take effect in the order of their Now values, within clockOrder,
// so writes whose Now values are far apart get disjoint intervals.
//
// A write may commit long after it read the clock, if it stalls while holding the lock, or if it is
// conditional. No other write can intervene then, but a read can, and with changesInOrder so can any
// call that changes nothing. If such a call starts while a write is in flight, it is therefore treated
// as starting no later than the end of that write's interval. That does not apply once a change with a later
// time has returned, because the write has committed by then, and only its response is slow.
func effectWindows(ops []*Op, order ordering) map[*Op]interval {
	answered := where(ops, func(o *Op) bool { return o.Class == Answered && !o.InFlight })
	writes := where(answered, func(o *Op) bool { return !o.reads() })
	windows := clockWindows(answered, writes)
	if windows == nil {
		return nil
	}

	overtakable := writes
	if order == changesInOrder {
		overtakable = where(writes, (*Op).mayChange)
	}
	changes := where(writes, func(o *Op) bool { return o.isFirstChange(ops) })

	starts := map[*Op]time.Duration{}
	for _, o := range answered {
		if !o.reads() && (order == allInOrder || slices.Contains(changes, o)) {
			continue
		}

		var committedUntil int64
		for _, change := range changes {
			if change.Return < o.Call {
				committedUntil = max(committedUntil, change.Now())
			}
		}

		starts[o] = o.Call
		for _, w := range overtakable {
			isInFlight := w.Call <= o.Call && w.Return >= o.Call
			if isInFlight && w.Now()+clockOrder >= committedUntil {
				starts[o] = min(starts[o], windows[w].to)
			}
		}
	}

	for o, from := range starts {
		to := o.Return
		if !o.reads() {
			to = windows[o].to // the job is read no later than the clock
		}
		windows[o] = interval{from: from, to: to}
	}
	return windows
}

// clockWindows returns the interval in which each write read the store's clock, widened by clockOrder.
// It returns nil if the clocks drifted too much to narrow the intervals.
func clockWindows(answered, writes []*Op) map[*Op]interval {
	// The store read its clock between each Call and Return. That bounds the store's clock minus
	// the history's, in nanoseconds.
	minOffset, maxOffset := int64(math.MinInt64/2), int64(math.MaxInt64/2)
	const ms = int64(time.Millisecond)
	for _, o := range answered {
		if now := o.Now(); now != 0 {
			minOffset = max(minOffset, now*ms-int64(o.Return))
			maxOffset = min(maxOffset, (now+1)*ms-int64(o.Call))
		}
	}

	const slack = (clockOrder + clockSlack) * ms
	windows := map[*Op]interval{}
	for _, o := range writes {
		from := max(o.Call, time.Duration(o.Now()*ms-maxOffset-slack))
		to := min(o.Return, time.Duration((o.Now()+1)*ms-minOffset+slack))
		if from > to {
			return nil
		}
		windows[o] = interval{from: from, to: to}
	}
	return windows
}

// mayChange reports whether an answered claim, heartbeat or finish can have changed its job.
func (o *Op) mayChange() bool {
	closesRun := o.Claimed.Verdict == store.VerdictExhausted || o.Claimed.Verdict == store.VerdictSuperseded
	return o.won() || closesRun || o.Beaten.Renewed || o.Finished.Recorded
}

// isFirstChange reports whether an answered claim, heartbeat or finish definitely changed its job, and
// did not repeat the change of another of ops.
func (o *Op) isFirstChange(ops []*Op) bool {
	mayBeOriginal := func(other *Op) bool {
		if other == o || other.Call > o.Return {
			return false
		}
		if o.Claim != nil {
			return other.Claim != nil && other.Claim.ID == o.Claim.ID
		}
		return other.Finish != nil && other.Finish.Token == o.Finish.Token
	}

	isRecorded := o.Finished.Recorded && o.Finish.Outcome != store.OutcomeInterrupted // see R-FINISH-3
	if o.won() || isRecorded {
		return !slices.ContainsFunc(ops, mayBeOriginal)
	}
	return o.Beaten.Renewed
}
