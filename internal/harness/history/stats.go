package history

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Stats counts the notable events in a history, so that a check can reject a history that is too
// uneventful to prove anything.
type Stats struct {
	Calls     int // answered calls
	Lost      int // calls without an answer
	Unheard   int // answers that the caller deliberately discarded
	Contended int // runs that two processes claimed at the same time
	Won       int // grants, repeats not counted
	Takeovers int // new attempts after an attempt that was not handed over
	HandOvers int // attempts that were handed over and granted again
	Stale     int // heartbeats and finishes of a stale token that were refused
	Ended     int // attempts that were finished
}

// Stats returns the counts for h.
func (h *History) Stats() Stats {
	var s Stats
	granted := map[grantKey]bool{}
	known := map[store.Token]bool{}
	for _, o := range where(h.Ops, (*Op).won) {
		granted[o.grant()] = true
		known[o.Claimed.Token] = true
	}

	released := map[grantKey]bool{}
	claims := map[runKey][]*Op{}
	for _, o := range h.Ops {
		s.Calls += count(o.Class == Answered)
		s.Lost += count(o.Class == Lost)
		s.Unheard += count(o.Unheard)
		switch {
		case o.Claim != nil:
			k := runKey{job: o.Claim.Job, slot: o.Claim.Slot}
			claims[k] = append(claims[k], o)
		case o.Class != Answered:
		case o.Finish != nil && o.Finished.Recorded:
			s.Ended++
		case o.Finish != nil && known[o.Finish.Token],
			o.Heartbeat != nil && known[o.Heartbeat.Token] && !o.Beaten.Renewed:
			s.Stale++
		case o.History != nil:
			for _, a := range o.Page.Attempts {
				if a.HandedOver {
					released[grantKey{run: runKey{job: o.History.Job, slot: a.Slot}, attempt: a.Attempt}] = true
				}
			}
		}
	}

	s.Won = len(granted)
	for g := range granted {
		before := grantKey{run: g.run, attempt: g.attempt - 1}
		switch {
		case g.attempt < 2:
		case released[before]:
			s.HandOvers++
		default:
			s.Takeovers++
		}
	}

	for _, list := range claims {
		s.Contended += count(contended(list))
	}
	return s
}

type runKey struct {
	job  string
	slot int64
}

type grantKey struct {
	run     runKey
	attempt int
}

// grant returns the key of the attempt that a claim won.
func (o *Op) grant() grantKey {
	return grantKey{run: runKey{job: o.Claim.Job, slot: o.Claim.Slot}, attempt: o.Claimed.Attempt}
}

// contended reports whether two processes claimed at the same time.
func contended(claims []*Op) bool {
	slices.SortFunc(claims, func(a, b *Op) int { return cmp.Compare(a.Call, b.Call) })
	for i, a := range claims {
		for _, b := range claims[i+1:] {
			if b.Call > a.Return {
				break
			}
			if a.Process != b.Process && a.Claim.ID != b.Claim.ID {
				return true
			}
		}
	}
	return false
}

// Lacks lists the events that occurred too rarely for the history to be meaningful for a store of
// the given kind.
func (s Stats) Lacks(kind store.Kind) (missing []string) {
	need := func(what string, got, minimum int) {
		if got < minimum {
			missing = append(missing, fmt.Sprintf("%d %s (at least %d)", got, what, minimum))
		}
	}

	need("calls", s.Calls, 200)
	need("runs claimed by two processes concurrently", s.Contended, 5)
	need("lost answers", s.Lost+s.Unheard, 5)
	need("attempts finished", s.Ended, 5)
	if kind == store.KindLease {
		need("takeovers", s.Takeovers, 3)
		need("hand-overs", s.HandOvers, 1)
		need("stale tokens refused", s.Stale, 3)
	}
	return missing
}

// String formats the counts on one line.
func (s Stats) String() string {
	return fmt.Sprintf("%d calls, %d without an answer, %d whose answer was discarded; "+
		"%d contended runs, %d grants, %d takeovers, %d hand-overs, %d stale tokens refused, %d attempts finished",
		s.Calls, s.Lost, s.Unheard, s.Contended, s.Won, s.Takeovers, s.HandOvers, s.Stale, s.Ended)
}
