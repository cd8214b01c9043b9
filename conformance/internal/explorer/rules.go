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
	"R-CLAIM-4",   // an ended run is never granted again
	"R-CLAIM-5",   // a live lease excludes other claims
	"R-CLAIM-6",   // a newer slot supersedes older ones
	"R-LATE-1",    // a late first attempt is refused
	"R-LATE-2",    // an early first attempt is refused
	"R-OVERLAP-1", // a live lease blocks other slots under the policy skip
	"R-CLAIM-7",   // a claim must name the run's last attempt
	"R-CLAIM-10",  // attempts are limited
	"R-PAUSE-1",   // a paused job gets no grant
}

// refusalRule returns the promise that prescribes the response, or "" for a grant.
func refusalRule(a store.ClaimAnswer) string {
	switch {
	case a.Paused:
		return "R-PAUSE-1" // a paused job gets no grant
	case a.Verdict == store.VerdictRunning && a.Left == 0:
		return "R-CLAIM-7" // a claim must name the run's last attempt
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

// claimRule returns the promise that got, a wrong response to q, contradicts. If the rules and the store
// refuse for different reasons, the reason that comes first in refusalRules decides.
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
		return "R-PAUSE-2" // a manual run ignores a pause
	case got.Paused:
		return "R-PAUSE-3" // a pause lasts until it expires or is ended
	case got.Verdict == store.VerdictRunning && got.Left > 0:
		return "R-LEASE-2" // a lease expires by itself
	case got.Verdict == store.VerdictOverlap && slices.ContainsFunc(l.runs(got.Now), isNamedLiveRun):
		return "R-OVERLAP-3" // slots run concurrently if both allow it
	case got.Verdict == store.VerdictOverlap:
		return "R-OVERLAP-2" // a run without a live lease blocks nothing
	case got.By > 0 && l.lastAttempt(q.Slot) > 0:
		return "R-LATE-3" // only a first attempt can be late or early
	case applied != "":
		return applied

	// In the remaining cases, a field of the grant is wrong.
	case got.Attempt != want.Attempt:
		return "R-CLAIM-8" // attempts are numbered without gaps
	case got.Token <= l.lastToken:
		return "R-TOKEN-1" // tokens increase
	case int64(got.Token) < got.Now:
		return "R-TOKEN-2" // a token is at least the store's time
	}
	return "R-LEASE-1" // a lease holds for its whole length
}

func (c *claimOnlyChecker) claimRule(q store.ClaimRequest, got store.ClaimAnswer) string {
	refusal, refused := rules.Lateness(got.Now, &q)
	switch run := c.runs[q.Slot]; {
	case run != nil && run.finishes != nil:
		return "R-CLAIM-4" // an ended run is never granted again
	case run != nil && run.claim.ID == q.ID:
		return "R-CLAIM-2" // a repeated claim gets the same grant
	case run != nil: // another claim won the slot
	case refused && c.hasClock:
		return refusalRule(refusal)
	case got.By > 0:
		return cmp.Or(refusalRule(got), "R-CLAIM-1")
	case got.Verdict == store.VerdictWon && got.Attempt == 1: // the declared fencing is missing
		return "R-DESCRIBE-1" // the description is accurate
	}
	return "R-CLAIM-1" // exactly one claim of an attempt wins
}

// heartbeatRule returns the promise that a wrong response to a heartbeat contradicts.
func heartbeatRule(renewed bool) string {
	if renewed {
		return "R-TOKEN-3" // a stale token changes nothing
	}
	return "R-LEASE-4" // a heartbeat renews an open attempt
}

// finishRule returns the promise that a wrong response to a finish contradicts.
func (e *explorer) finishRule(j *job, q store.FinishRequest, recorded bool) string {
	if !e.r.Leases() {
		return "R-FINISH-1" // the finish of an open attempt is recorded
	}

	for _, a := range attemptsOf(j.leases().states[0]) {
		switch {
		case a.Slot != q.Slot || a.Token != q.Token:
		case a.Status == store.StatusRunning:
			return "R-FINISH-1" // the finish of an open attempt is recorded
		case recorded && a.Status == store.StatusInterrupted:
			return "R-FINISH-3" // any other finish of an interrupted attempt returns lost
		default:
			return "R-FINISH-2" // a repeated finish is recorded only with the same outcome
		}
	}
	return "R-TOKEN-3" // a stale token changes nothing
}

// pruneRule returns the promise that prescribes a result of a prune.
func pruneRule(kept store.KeepReason) string {
	switch kept {
	case 0: // the job is pruned
		return "R-PRUNE-3" // nothing remains of a pruned job
	case store.KeepRecordChanged:
		return "R-PRUNE-2" // a job whose control record has changed is kept
	}
	return "R-PRUNE-1" // an unfinished, paused or recent job is kept
}
