package history

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Evidence returns a hint at the likely cause of a job's illegal history, or "" if it recognizes no
// known pattern. h must be the history as recorded, not a minimised one.
func Evidence(h *History, job string) string {
	ops := h.byJob()[job]
	return cmp.Or(grantedTwice(ops), calledNotApplied(ops), nowPrecedesGrant(ops))
}

// grantedTwice detects two different claims that won the same attempt.
func grantedTwice(ops []*Op) string {
	winners := map[grantKey]*Op{}
	for _, o := range where(ops, (*Op).won) {
		k := o.grant()
		if winner := winners[k]; winner != nil && winner.Claim.ID != o.Claim.ID {
			return fmt.Sprintf("the read and the write are not atomic: attempt %d of a run was granted to %s and to %s; "+
				"read after the lock is taken and write before it is released, or write only if the job is unchanged",
				k.attempt, winner.Claim.Instance, o.Claim.Instance)
		}
		winners[k] = o
	}
	return ""
}

// calledNotApplied detects a claim or finish that was reported as not applied, although another
// answer shows its effect and no other call can have caused that effect.
func calledNotApplied(ops []*Op) string {
	for _, o := range ops {
		if o.Class != NotApplied {
			continue
		}

		switch {
		case o.Claim != nil && hasUnexplainedGrant(ops, o.Claim):
			return fmt.Sprintf("an error after the write is reported as not applied: "+
				"a claim by %s returned such an error, but %[1]s holds the run: %s", o.Claim.Instance, o.Error)
		case o.Finish != nil && hasUnexplainedFinish(ops, o.Finish):
			return fmt.Sprintf("an error after the write is reported as not applied: "+
				"a finish returned such an error, but is recorded in the history: %s", o.Error)
		}
	}
	return ""
}

// hasUnexplainedGrant reports whether an answer shows that c was granted, although every claim of
// that instance for that attempt was reported as not applied.
func hasUnexplainedGrant(ops []*Op, c *store.ClaimRequest) bool {
	showsGrant := func(o *Op) bool { return o.showsGrant(c) }
	explainsGrant := func(o *Op) bool {
		return o.Class != NotApplied && o.Claim != nil && sameAttemptClaim(o.Claim, c)
	}
	return slices.ContainsFunc(ops, showsGrant) && !slices.ContainsFunc(ops, explainsGrant)
}

// hasUnexplainedFinish reports whether an answer shows that f was recorded, although every finish
// with that token was reported as not applied.
func hasUnexplainedFinish(ops []*Op, f *store.FinishRequest) bool {
	showsFinish := func(o *Op) bool { return o.showsFinish(f) }
	explainsFinish := func(o *Op) bool {
		return o.Class != NotApplied && o.Finish != nil && o.Finish.Token == f.Token
	}
	return slices.ContainsFunc(ops, showsFinish) && !slices.ContainsFunc(ops, explainsFinish)
}

// sameAttemptClaim reports whether a and b are claims by the same instance for the same attempt.
func sameAttemptClaim(a, b *store.ClaimRequest) bool {
	return a.Slot == b.Slot && a.After == b.After && a.Instance == b.Instance
}

// showsGrant reports whether o's answer shows that the claim c was granted.
func (o *Op) showsGrant(c *store.ClaimRequest) bool {
	switch {
	case o.Class != Answered:
		return false
	case o.Claim != nil:
		isSameAttempt := o.Claim.Slot == c.Slot && o.Claimed.Attempt == c.After+1
		return o.Claimed.Verdict == store.VerdictRunning && isSameAttempt && o.Claimed.Holder == c.Instance
	case o.History != nil:
		return slices.ContainsFunc(o.Page.Attempts, func(a store.Attempt) bool {
			return a.Slot == c.Slot && a.Attempt == c.After+1 && a.Instance == c.Instance
		})
	}
	return false
}

// showsFinish reports whether o's answer shows that the finish f was recorded.
func (o *Op) showsFinish(f *store.FinishRequest) bool {
	if o.Class != Answered || o.History == nil || f.Token <= 0 {
		return false
	}

	return slices.ContainsFunc(o.Page.Attempts, func(a store.Attempt) bool {
		isFinished := a.Status == store.StatusSuccess || a.Status == store.StatusFailed
		return a.Token == f.Token && isFinished
	})
}

// nowTolerance allows for rounding when two Now values are compared, in milliseconds.
const nowTolerance = 2

// nowPrecedesGrant detects an answer that reports a grant but whose Now is earlier than that grant.
func nowPrecedesGrant(ops []*Op) string {
	for _, o := range ops {
		if o.Class != Answered || o.Claim == nil || o.Claimed.Verdict != store.VerdictRunning {
			continue
		}

		for _, winner := range ops {
			isFirstGrant := winner.won() && winner.Claimed.Left == winner.Claim.Lease // a repeat has less left
			if isFirstGrant && winner.Claimed.Now-nowTolerance > o.Claimed.Now && o.showsGrant(winner.Claim) {
				return fmt.Sprintf("the clock is read before the lock is taken or the job is read, or it is not the store's: "+
					"an answer with time %s reports an attempt that was granted at %s",
					slotText(o.Claimed.Now), slotText(winner.Claimed.Now))
			}
		}
	}
	return ""
}
