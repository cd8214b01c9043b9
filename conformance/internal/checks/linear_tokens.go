package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

// reportTokenViolation fails the check, and returns true, if a claim-only store declares fencing but
// the tokens in h do not increase. [history.Judge] cannot see that, because it verifies each run of
// such a store separately.
func reportTokenViolation(r *kit.Run, h *history.History) bool {
	if r.Leases() || !r.Description().Fenced {
		return false
	}

	violation := findTokenViolation(h)
	if violation == "" {
		return false
	}

	attachFile(r, "history.jsonl", h.Write)
	r.Blame("the token counter is read and written in separate steps; the token is only the time, or the slot")
	r.Violated("R-DESCRIBE-1", "the plugin declares fencing, but "+violation)
	return true
}

// findTokenViolation describes two grants of a job that have the same token, or of which the later
// has the smaller token. It returns "" if there are none. Concurrent grants may have either order.
func findTokenViolation(h *history.History) string {
	// A response may repeat a grant that an earlier call with the same claim id obtained.
	firstCall := map[store.ClaimID]time.Duration{}
	for _, o := range h.Ops {
		if o.Claim == nil {
			continue
		}
		if first, ok := firstCall[o.Claim.ID]; !ok || o.Call < first {
			firstCall[o.Claim.ID] = o.Call
		}
	}

	describe := func(a, b *history.Op, relation string) string {
		return fmt.Sprintf("job %q got token %d for slot %d, and %s token %d for slot %d",
			a.Claim.Job, a.Claimed.Token, a.Claim.Slot, relation, b.Claimed.Token, b.Claim.Slot)
	}
	isBefore := func(a, b *history.Op) bool { return a.Return < firstCall[b.Claim.ID] }

	grants := map[string][]*history.Op{} // by job
	for _, o := range h.Ops {
		if !isWonClaim(o) {
			continue
		}

		for _, other := range grants[o.Claim.Job] {
			low, high := other, o
			if low.Claimed.Token > high.Claimed.Token {
				low, high = high, low
			}

			switch {
			case low.Claim.Slot == high.Claim.Slot: // a repeated claim
			case low.Claimed.Token == high.Claimed.Token:
				return describe(low, high, "the same")
			case isBefore(high, low):
				return describe(high, low, "later the smaller")
			}
		}
		grants[o.Claim.Job] = append(grants[o.Claim.Job], o)
	}
	return ""
}
