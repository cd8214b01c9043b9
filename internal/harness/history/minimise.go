package history

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A history is illegal if no order of its calls explains their responses under the rules. Usually only a
// few of its calls matter. This file shortens such a history for the reader: it removes calls, searches
// for an order again, and keeps the removal if there is still none.

// Minimise reduces an illegal history of one job ([Judgement.Culprit]), and returns descriptions of
// what it removed. Every reduction is sound: it cannot turn a legal history into an illegal one.
// The result therefore still proves the violation, and [Judge] finds it illegal, also after saving
// and loading. Minimise removes:
//   - all calls that start after some moment. Calls in flight at that moment are kept
//     and marked [Op.InFlight];
//   - reads, and refusals that changed nothing.
//
// Minimise stops when nothing more can be removed, or at the deadline. steps is the search budget
// of each try; 0 selects a quarter of [DefaultSteps].
func Minimise(h *History, steps int, deadline time.Time) (*History, []string) {
	steps = cmp.Or(steps, DefaultSteps/4)
	if h.Kind == store.KindLease && !clockRises(h.Ops) {
		// Removing the calls that show the clock going back would subject the rest to stricter
		// rules.
		return h, []string{"the history cannot be minimised because the store's clock went back"}
	}

	illegal := func(ops []*Op) bool {
		if time.Now().After(deadline) {
			return false
		}
		v, _ := searchJob(h.Kind, ops, steps)
		return v == Illegal
	}

	m := minimiser{h: h, ops: h.inOrder(), illegal: illegal}
	m.truncate()
	m.dropNoOps()
	return h.with(m.ops), m.reductions
}

type minimiser struct {
	h          *History
	ops        []*Op // the calls that remain
	illegal    func([]*Op) bool
	reductions []string // descriptions of what was removed
}

func (m *minimiser) applyReduction(what string, ops []*Op) {
	if n := len(m.ops) - len(ops); n > 0 {
		m.reductions = append(m.reductions, fmt.Sprintf("%s: %d of %d calls left out", what, n, len(m.ops)))
		m.ops = ops
	}
}

// truncate keeps the shortest illegal prefix. It uses binary search, because every extension of an
// illegal prefix is illegal.
func (m *minimiser) truncate() {
	returns := mapSlice(m.ops, func(o *Op) time.Duration { return o.Return })
	slices.Sort(returns)
	returns = slices.Compact(returns)

	// The last return is not tried, because the full history is known to be illegal.
	firstIllegal := sort.Search(len(returns)-1, func(i int) bool { return m.illegal(cutAt(m.ops, returns[i])) })
	if firstIllegal < len(returns)-1 {
		m.applyReduction(fmt.Sprintf("cut at %.2f ms", millis(returns[firstIllegal])), cutAt(m.ops, returns[firstIllegal]))
	}
}

// cutAt returns the calls that started by end. Answered writes that had not returned by then are
// marked InFlight, and such reads are dropped.
func cutAt(ops []*Op, end time.Duration) []*Op {
	var kept []*Op
	for _, o := range ops {
		switch {
		case o.Call > end: // not started yet: dropped
		case o.Return <= end || o.Class != Answered:
			kept = append(kept, o)
		case o.reads(): // a read in flight has no effect: dropped
		default:
			c := *o
			c.InFlight = true
			kept = append(kept, &c)
		}
	}
	return kept
}

// dropNoOps removes the calls that changed nothing, except those whose responses show the violation.
// Each try costs a search, so it first tries to remove all of them, then those in each half, and so on
// down to single calls.
func (m *minimiser) dropNoOps() {
	isNoOp := map[*Op]bool{} // computed once: removing calls cannot give a no-op an effect
	for _, o := range m.ops {
		isNoOp[o] = m.changesNothing(o)
	}

	ops := m.ops
	for size := len(ops); size >= 1; size /= 2 {
		for from := 0; from < len(ops); {
			to := min(from+size, len(ops))
			kept := slices.DeleteFunc(slices.Clone(ops[from:to]), func(o *Op) bool { return isNoOp[o] })
			rest := slices.Concat(ops[:from], kept, ops[to:])
			if len(rest) < len(ops) && m.illegal(rest) {
				ops = rest
				to = from + len(kept) // the chunk has shrunk
			}
			from = to
		}
	}

	m.applyReduction("reads and refusals without effect", ops)
}

// changesNothing reports whether a call definitely left the store unchanged, in every order that
// explains its answer.
func (m *minimiser) changesNothing(o *Op) bool {
	switch {
	case o.Class == NotApplied || o.Class == Invalid || o.reads():
		return true
	case o.Class != Answered: // the outcome is unknown; Maybe lists the possible effects on a lease store
		return len(o.Maybe) == 0 && m.h.Kind == store.KindLease
	case m.h.Kind == store.KindLease && (m.cutsLeases(o) || !m.sameHistorySize()):
		return false // even a refusal may shorten a lease or change the size of the history
	case o.Heartbeat != nil:
		return !o.Beaten.Renewed
	case o.Finish != nil:
		return !o.Finished.Recorded
	}

	// The call is an answered claim.
	switch o.Claimed.Verdict {
	case store.VerdictRunning, store.VerdictOverlap, store.VerdictFinished, store.VerdictLate, store.VerdictEarly:
		return true
	case store.VerdictSuperseded: // on a lease store, this closes the run if it exists
		mayCreateRun := func(other *Op) bool {
			claimsSameSlot := other.Claim != nil && other.Claim.Slot == o.Claim.Slot
			return claimsSameSlot && (other.won() || isPending(other))
		}
		return m.h.Kind == store.KindClaimOnly || !slices.ContainsFunc(m.ops, mayCreateRun)
	}
	return false
}

// cutsLeases reports whether an answered call may follow a grant or renewal that has a later Now.
// The call then clamps that lease to its nominal length, which is a change.
func (m *minimiser) cutsLeases(o *Op) bool {
	return slices.ContainsFunc(m.ops, func(other *Op) bool {
		mayPrecede := other != o && other.Call <= o.Return
		isRenewal := other.Heartbeat != nil && other.Beaten.Renewed
		setsLease := other.won() || isRenewal
		return mayPrecede && setsLease && o.Now() < other.Now()
	})
}

// sameHistorySize reports whether all claims request the same HistorySize, so that no claim changes
// the size.
func (m *minimiser) sameHistorySize() bool {
	claims := where(m.ops, isClaim)
	return !slices.ContainsFunc(claims, func(o *Op) bool { return o.Claim.HistorySize != claims[0].Claim.HistorySize })
}

// Turn returns a sentence that identifies the first answer at which a minimised history becomes
// illegal, in the notation of [Ladder]. It returns "" if that cannot be determined. That answer is
// the first to reveal the bug, but an earlier call may have caused it.
func Turn(h *History) string {
	ops := h.inOrder()
	answered := where(ops, func(o *Op) bool { return o.Class == Answered && !o.InFlight })
	if len(answered) == 0 {
		return ""
	}

	last := slices.MaxFunc(answered, func(a, b *Op) int { return cmp.Compare(a.Return, b.Return) })
	if v, _ := searchJob(h.Kind, cutAt(ops, last.Return-1), DefaultSteps/4); v != Legal {
		return ""
	}

	begin := ops[0].Call
	return fmt.Sprintf("Up to the answer that %s got at %s ms (%s, called at %.2f ms) "+
		"there is an order that follows the rules; with it there is none.",
		last.Process, last.returned(begin), last.mark(), millis(last.Call-begin))
}
