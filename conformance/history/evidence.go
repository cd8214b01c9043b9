package history

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Evidence says what the calls of one job, of an illegal history, show of the cause; it is
// empty where they point to none. h is the history as it was recorded.
func Evidence(h *History, job string) string {
	ops := h.byJob()[job]
	return cmp.Or(grantedTwice(ops), calledNotApplied(ops), olderThanItsNews(ops))
}

// grantedTwice looks for two wishes that got the same attempt.
func grantedTwice(ops []*Op) string {
	winners := map[grantKey]*Op{}
	for _, o := range where(ops, (*Op).won) {
		k := o.grant()
		if w := winners[k]; w != nil && w.Claim.ID != o.Claim.ID {
			return fmt.Sprintf("what is read and what is written are not one step: attempt %d of a run was granted to %s and to %s; read after the lock is taken, and write before it is given back", k.attempt, w.Claim.Instance, o.Claim.Instance)
		}
		winners[k] = o
	}
	return ""
}

// calledNotApplied looks for a claim or a finish that is said to have done nothing, and whose
// work an answer tells of, though no other call can have done it.
func calledNotApplied(ops []*Op) string {
	for _, o := range ops {
		switch {
		case o.Class != NotApplied:
		case o.Claim != nil && slices.ContainsFunc(ops, func(a *Op) bool { return a.tellsOf(o.Claim) }) &&
			!slices.ContainsFunc(ops, func(a *Op) bool { return a.Class != NotApplied && a.Claim != nil && sameWish(a.Claim, o.Claim) }):
			return fmt.Sprintf("an error after the write says not applied: a claim by %s was called so, and %[1]s holds the run: %s", o.Claim.Instance, o.Error)
		case o.Finish != nil && slices.ContainsFunc(ops, func(a *Op) bool { return a.tellsOfEnd(o.Finish) }) &&
			!slices.ContainsFunc(ops, func(a *Op) bool {
				return a.Class != NotApplied && a.Finish != nil && a.Finish.Token == o.Finish.Token
			}):
			return fmt.Sprintf("an error after the write says not applied: a finish was called so, and stands in the history: %s", o.Error)
		}
	}
	return ""
}

// sameWish: an instance that claims an attempt twice wants the same.
func sameWish(a, b *store.ClaimRequest) bool {
	return a.Slot == b.Slot && a.After == b.After && a.Instance == b.Instance
}

// tellsOf reports whether the answer says that the claim was granted.
func (o *Op) tellsOf(c *store.ClaimRequest) bool {
	switch {
	case o.Class != Answered:
		return false
	case o.Claim != nil:
		return o.Claimed.Verdict == store.VerdictRunning && o.Claim.Slot == c.Slot && o.Claimed.Attempt == c.After+1 && o.Claimed.Holder == c.Instance
	case o.History != nil:
		return slices.ContainsFunc(o.Page.Attempts, func(a store.Attempt) bool {
			return a.Slot == c.Slot && a.Attempt == c.After+1 && a.Instance == c.Instance
		})
	}
	return false
}

// tellsOfEnd reports whether the answer says that the finish was recorded.
func (o *Op) tellsOfEnd(f *store.FinishRequest) bool {
	return o.Class == Answered && o.History != nil && f.Token > 0 && slices.ContainsFunc(o.Page.Attempts, func(a store.Attempt) bool {
		return a.Token == f.Token && (a.Status == store.StatusSuccess || a.Status == store.StatusFailed)
	})
}

// apart is by how much an answer's now may be off that was read beside its step: clocks
// are told in milliseconds.
const apart = 2

// olderThanItsNews looks for an answer that tells of a grant, and whose now is from before it.
func olderThanItsNews(ops []*Op) string {
	for _, o := range ops {
		if o.Class != Answered || o.Claim == nil || o.Claimed.Verdict != store.VerdictRunning {
			continue
		}
		for _, w := range ops {
			first := w.won() && w.Claimed.Left == w.Claim.Lease // a repeat has less left
			if first && w.Claimed.Now-apart > o.Claimed.Now && o.tellsOf(w.Claim) {
				return fmt.Sprintf("the clock is read before the lock is taken, or it is not the store's: an answer of %s tells of an attempt that was granted at %s", slotText(o.Claimed.Now), slotText(w.Claimed.Now))
			}
		}
	}
	return ""
}
