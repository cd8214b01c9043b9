package control

import (
	"cmp"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Run is the time during which a run was in the way of other slots, which is while one of its attempts
// had a lease. For example:
//
//	10:00  Attempt 1 starts.                  The slot of 10:05 is an overlap.
//	10:07  Its instance hands the run over.   The slot of 10:10 is owed, and later missed.
//	10:18  Attempt 2 starts.                  The slot of 10:20 is an overlap.
//	10:22  Its lease expires in an outage.    The slot of 10:25 is owed.
//	10:27  The store records the result.
type Run struct {
	Span          // of the last attempt
	Open    bool  // the last attempt has not ended, so Until is the end of its lease
	Earlier Spans // of the other attempts, newest first
}

// RunOf returns the run with whose last attempt history begins. history is sorted newest first.
// leaseEnd is as [store.JobState.End], or 0 if it is unknown.
//
// Where the store does not show whether the run had a lease, it is taken to have had one: before the
// oldest attempt that history has, and until the end of an attempt whose expiry the backend does not report.
//
// A takeover can be granted just after a slot, to an instance for which the slot is not due yet. That slot
// waits for the run, and is missed if the run outlasts CatchUp. The window is the clock error plus the latency.
func RunOf(history []store.Attempt, leaseEnd int64) Run {
	last := history[0]
	r := Run{Span: leaseOf(last), Open: last.EndedAt == 0}
	r.Until = min(r.Until, cmp.Or(leaseEnd, store.Forever))

	oldest := last
	for _, a := range history {
		if a.Slot != last.Slot {
			break
		}

		// A cached history can repeat an attempt, or predate its end.
		if a.Attempt == oldest.Attempt-1 && a.EndedAt != 0 {
			r.Earlier = append(r.Earlier, leaseOf(a))
			oldest = a
		}
	}

	if oldest.Attempt > 1 {
		r.Earlier = append(r.Earlier, Span{From: last.Slot, Until: oldest.StartedAt})
	}
	return r
}

// leaseOf returns the time during which an attempt had its lease, as far as its record shows.
func leaseOf(a store.Attempt) Span {
	return Span{From: a.StartedAt, Until: cmp.Or(a.ExpiredAt, a.EndedAt, store.Forever)}
}

// spans yields the span of each attempt, newest first.
func (r *Run) spans(yield func(Span) bool) {
	if !yield(r.Span) {
		return
	}

	for _, s := range r.Earlier {
		if !yield(s) {
			return
		}
	}
}

// IsClosingAttempt reports whether an operator claimed an attempt only to end a run that was handed over,
// because the protocol finishes only open attempts. No handler ran.
//
// Such an attempt has the operator as its holder. It is not recognized if [EscapeInstance] has changed
// that name.
func IsClosingAttempt(a store.Attempt) bool {
	if a.Attempt < 2 || !a.ByHand {
		return false
	}

	holder := ParseHolder(a.Instance).Instance
	endedBy := func(phrase string) bool { return strings.HasPrefix(a.Error+": ", phrase+holder+": ") }
	return endedBy(ClosedBy) || endedBy(StoppedBy)
}

// RanAt returns when an attempt started, as evidence that an instance had the job. A closing attempt is no
// such evidence, so its run's slot stands in for it.
func RanAt(a store.Attempt) int64 {
	if IsClosingAttempt(a) {
		return a.Slot
	}
	return a.StartedAt
}
