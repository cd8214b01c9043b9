package history

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Minimise makes an illegal history of one job ([Judgement.Culprit]) small, and
// says what it left out. Only what is sound is left out: if the whole history could
// be explained, then so could what is left. So an illegal rest is still proof, and
// it is illegal by [Judge], also when it was saved and read again. The steps:
//
//   - a cut: calls made after some moment. Those under way then are kept, as calls
//     that may have had no effect yet ([Op.InFlight]);
//   - readings, and refusals that changed nothing.
//
// It stops when nothing more can go, or at the deadline; each try may take steps
// steps of the model, 0 for a quarter of [DefaultSteps].
func Minimise(h *History, steps int, deadline time.Time) (*History, []string) {
	steps = cmp.Or(steps, DefaultSteps/4)
	if h.Kind == store.KindLease && !clockRises(h.Ops) {
		// Without the calls that show it the rest would be judged more strictly.
		return h, []string{"the store's clock went back, so nothing can be left out"}
	}
	m := minimiser{h: h, illegal: func(ops []*Op) bool {
		if time.Now().After(deadline) {
			return false
		}
		v, _ := search(h.Kind, ops, steps)
		return v == Illegal
	}}
	m.ops = h.inOrder()
	m.cut()
	m.idle()
	return h.with(m.ops), m.steps
}

type minimiser struct {
	h       *History
	ops     []*Op
	illegal func([]*Op) bool
	steps   []string
}

func (m *minimiser) left(what string, ops []*Op) {
	if n := len(m.ops) - len(ops); n > 0 {
		m.steps = append(m.steps, fmt.Sprintf("%s: %d of %d calls left out", what, n, len(m.ops)))
		m.ops = ops
	}
}

// cut finds the shortest beginning that is illegal. If a beginning is illegal then so
// is each longer one, so a binary search finds it.
func (m *minimiser) cut() {
	returns := each(m.ops, func(o *Op) time.Duration { return o.Return })
	slices.Sort(returns)
	returns = slices.Compact(returns)
	high := sort.Search(len(returns)-1, func(i int) bool { return m.illegal(cutAt(m.ops, returns[i])) }) // the whole is illegal
	if high < len(returns)-1 {
		m.left(fmt.Sprintf("cut at %.2f ms", millis(returns[high])), cutAt(m.ops, returns[high]))
	}
}

// cutAt returns the calls made by a moment. What had not returned then may or may
// not have had its effect, with the answer that it got.
func cutAt(ops []*Op, end time.Duration) []*Op {
	var kept []*Op
	for _, o := range ops {
		switch {
		case o.Call > end:
		case o.Return <= end || o.Class != Answered:
			kept = append(kept, o)
		case o.reads():
		default:
			c := *o
			c.InFlight = true
			kept = append(kept, &c)
		}
	}
	return kept
}

// idle leaves out calls that changed nothing, as many at once as it can.
func (m *minimiser) idle() {
	idle := map[*Op]bool{} // of all calls: of fewer it would be no less
	for _, o := range m.ops {
		idle[o] = m.changesNothing(o)
	}
	ops := m.ops
	for size := len(ops); size >= 1; size /= 2 {
		for from := 0; from < len(ops); {
			to := min(from+size, len(ops))
			kept := slices.DeleteFunc(slices.Clone(ops[from:to]), func(o *Op) bool { return idle[o] })
			if rest := slices.Concat(ops[:from], kept, ops[to:]); len(rest) < len(ops) && m.illegal(rest) {
				ops, to = rest, from+len(kept)
			}
			from = to
		}
	}
	m.left("readings and refusals without effect", ops)
}

// changesNothing reports whether a call surely left the store as it was, in every
// order that explains its answer.
func (m *minimiser) changesNothing(o *Op) bool {
	switch {
	case o.Class == NotApplied || o.Class == Invalid || o.reads():
		return true
	case o.Class != Answered:
		return len(o.Maybe) == 0 && m.h.Kind == store.KindLease
	case m.h.Kind == store.KindLease && (m.cutsLeases(o) || !m.sameKeeping()):
		return false
	case o.Heartbeat != nil:
		return !o.Beaten.Renewed
	case o.Finish != nil:
		return !o.Finished.Recorded
	}
	switch o.Claimed.Verdict {
	case store.VerdictRunning, store.VerdictOverlap, store.VerdictFinished, store.VerdictLate, store.VerdictEarly:
		return true
	case store.VerdictSuperseded: // which closes a run, if there is one
		return m.h.Kind == store.KindClaimOnly || !slices.ContainsFunc(m.ops, func(p *Op) bool {
			return p.Claim != nil && p.Claim.Slot == o.Claim.Slot && (p.won() || isPending(p))
		})
	}
	return false
}

// cutsLeases reports whether an answered call may come after a grant or a renewal with a
// later now, and so cut that lease to its length.
func (m *minimiser) cutsLeases(o *Op) bool {
	return slices.ContainsFunc(m.ops, func(p *Op) bool {
		return p != o && p.Call <= o.Return && (p.won() || p.Heartbeat != nil && p.Beaten.Renewed) && o.Now() < p.Now()
	})
}

// sameKeeping reports whether all claims ask for the same history size, so that none
// changes it.
func (m *minimiser) sameKeeping() bool {
	claims := where(m.ops, isClaim)
	return !slices.ContainsFunc(claims, func(o *Op) bool { return o.Claim.HistorySize != claims[0].Claim.HistorySize })
}

// Turn says up to which answer an illegal history of one job, as [Minimise] leaves it,
// still follows the rules, in the words and times of [Ladder]; empty, if that can't be
// told. The fault need not be in that answer: it is the first that shows it.
func Turn(h *History) string {
	ops := h.inOrder()
	answered := where(ops, func(o *Op) bool { return o.Class == Answered && !o.InFlight })
	if len(answered) == 0 {
		return ""
	}
	last := slices.MaxFunc(answered, func(a, b *Op) int { return cmp.Compare(a.Return, b.Return) })
	if v, _ := search(h.Kind, cutAt(ops, last.Return-1), DefaultSteps/4); v != Legal {
		return ""
	}
	begin := ops[0].Call
	return fmt.Sprintf("Up to the answer that %s got at %s ms (%s, called at %.2f ms) there is an order that follows the rules; with it there is none.", last.Process, last.returned(begin), last.mark(), millis(last.Call-begin))
}
