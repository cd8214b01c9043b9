package explorer

import (
	"cmp"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// This file selects the promise that a wrong response contradicts. Package promise has the text
// for each id.

// refusalRules lists the promises that require a refusal, in the order in which a store applies them.
var refusalRules = []string{
	"R-CLAIM-4", "R-CLAIM-5", "R-CLAIM-6", "R-LATE-1", "R-LATE-2", "R-OVERLAP-1", "R-CLAIM-7", "R-CLAIM-10", "R-PAUSE-1",
}

// refusalRule returns the promise that prescribes the response, or "" for a grant.
func refusalRule(a store.ClaimAnswer) string {
	switch {
	case a.Paused:
		return "R-PAUSE-1"
	case a.Verdict == store.VerdictRunning && a.Left == 0:
		return "R-CLAIM-7"
	}

	byVerdict := map[store.Verdict]string{
		store.VerdictFinished:   "R-CLAIM-4",
		store.VerdictRunning:    "R-CLAIM-5",
		store.VerdictSuperseded: "R-CLAIM-6",
		store.VerdictLate:       "R-LATE-1",
		store.VerdictEarly:      "R-LATE-2",
		store.VerdictOverlap:    "R-OVERLAP-1",
		store.VerdictExhausted:  "R-CLAIM-10",
	}
	return byVerdict[a.Verdict]
}

func (l *leaseChecker) claimRule(q store.ClaimRequest, got store.ClaimAnswer) string {
	want, _ := l.example().Claim(got.Now, q)
	required := refusalRule(want)
	applied := refusalRule(got)
	requiredComesFirst := applied == "" || slices.Index(refusalRules, required) <= slices.Index(refusalRules, applied)
	isNamedLiveRun := func(u store.UnfinishedRun) bool { return u.Slot == got.Slot && u.Left > 0 }

	switch {
	case required == "" && want.Token <= l.lastToken: // a repeated claim must get its earlier grant
		return "R-CLAIM-2"
	case required != "" && requiredComesFirst:
		return required

	// In the next cases, the store refused for a reason that does not hold.
	case got.Paused && l.example().State(got.Now).Pause.Stands(got.Now):
		return "R-PAUSE-2"
	case got.Paused:
		return "R-PAUSE-3"
	case got.Verdict == store.VerdictRunning && got.Left > 0:
		return "R-LEASE-2"
	case got.Verdict == store.VerdictOverlap && slices.ContainsFunc(l.runs(got.Now), isNamedLiveRun):
		return "R-OVERLAP-3"
	case got.Verdict == store.VerdictOverlap:
		return "R-OVERLAP-2"
	case got.By > 0 && l.lastAttempt(q.Slot) > 0:
		return "R-LATE-3"
	case applied != "":
		return applied

	// In the remaining cases, a field of the grant is wrong.
	case got.Attempt != want.Attempt:
		return "R-CLAIM-8"
	case got.Token <= l.lastToken:
		return "R-TOKEN-1"
	case int64(got.Token) < got.Now:
		return "R-TOKEN-2"
	}
	return "R-LEASE-1"
}

func (c *claimOnlyChecker) claimRule(q store.ClaimRequest, got store.ClaimAnswer) string {
	refusal, refused := rules.Lateness(got.Now, &q)
	switch run := c.runs[q.Slot]; {
	case run != nil && run.finishes != nil:
		return "R-CLAIM-4"
	case run != nil && run.claim.ID == q.ID:
		return "R-CLAIM-2"
	case run != nil: // another claim won the slot
	case refused && c.hasClock:
		return refusalRule(refusal)
	case got.By > 0:
		return cmp.Or(refusalRule(got), "R-CLAIM-1")
	case got.Verdict == store.VerdictWon && got.Attempt == 1: // the declared fencing is missing
		return "R-DESCRIBE-1"
	}
	return "R-CLAIM-1"
}

func heartbeatRule(renewed bool) string {
	if renewed {
		return "R-TOKEN-3"
	}
	return "R-LEASE-4"
}

func (e *explorer) finishRule(j *job, q store.FinishRequest, recorded bool) string {
	if !e.r.Leases() {
		return "R-FINISH-1"
	}

	for _, a := range attemptsOf(j.leases().states[0]) {
		switch {
		case a.Slot != q.Slot || a.Token != q.Token:
		case a.Status == store.StatusRunning:
			return "R-FINISH-1"
		case recorded && a.Status == store.StatusInterrupted:
			return "R-FINISH-3"
		default:
			return "R-FINISH-2"
		}
	}
	return "R-TOKEN-3"
}

// pruneRule returns the promise that prescribes a result of a prune.
func pruneRule(kept store.KeepReason) string {
	switch kept {
	case 0: // the job is pruned
		return "R-PRUNE-3"
	case store.KeepRecordChanged:
		return "R-PRUNE-2"
	}
	return "R-PRUNE-1"
}
