package machine

import (
	"fmt"
	"slices"
	"strconv"
)

// The names of the simulation's invariants. They check what docs/reference/guarantees.md promises, and no
// more.
//
// A check judges by what the observer has seen: grants, renewals, handlers, faults and the operator's actions. It
// must not call or copy a rule of the machine, because it would then pass if that rule were wrong.
//
// Each exemption from an invariant is a named predicate, whose comment ends with its justification:
//
//   - "Limit:" names the comment or the passage of guarantees.md that allows it. A rare case belongs in
//     a comment beside its cause, and on that page only if a user can act on it. There, lost grants and
//     handovers are under "What is not guaranteed", and steady clocks under "Requirements on the store".
//   - "Not promised:" means that the invariant would otherwise demand more than that page does.
//   - "Contrived:" means that the case needs a coincidence that deserves no mechanism.
//   - "Unobservable:" means that the observer cannot know what the right behaviour is.
const (
	ruleOneWinner  = "one winner per attempt"
	ruleOneClaimID = "one claim id per claim and per attempt"
	ruleTokens     = "tokens increase"
	ruleHeld       = "no second attempt while the first is held"
	ruleNoOverlap  = "never two live leases of a skip job"
	ruleOver       = "a run that ended is not run again"
	ruleAttempts   = "no more than max attempts"
	ruleBegunOnce  = "with MaxAttempts 1, a handler starts at most once"
	ruleNewest     = "no slot is run after a newer one"
	ruleLate       = "no first attempt later than max late"
	ruleEarly      = "no first attempt before its slot"
	ruleDead       = "requests of a stale attempt have no effect"
	ruleVerdict    = "every verdict matches the ledger"
	ruleRecall     = "recall lists exactly the unfinished runs"
	ruleHistory    = "history matches the ledger"
	ruleValid      = "no request is invalid"

	ruleGranted      = "a handler starts only on a grant of its own, once"
	ruleOneHandler   = "no instance runs two handlers for the same run"
	ruleStartDead    = "no handler starts on a dead attempt"
	ruleAssumedLease = "no holder assumes a longer lease than the store grants"
	ruleLost         = "a lost run is cancelled and not reported"
	ruleReturned     = "a run is finished only when its handler has returned"
	ruleStuck        = "a handler that ignores its context is not renewed indefinitely"
	ruleOutcome      = "a run ends as its handler returned"
	ruleFinishSent   = "a finish waits only for a fraction of its run, and delays no slot, stop or shutdown"
	ruleRepeat       = "a finish is repeated until it is recorded, lost or the stop timeout is over"
	ruleResultKept   = "a live instance keeps an unrecorded result, and sends it before the job's claims"
	ruleUnproven     = "a recorded attempt is not reported as lost"
	ruleTimeout      = "a handler that runs longer than its timeout is cancelled"
	ruleUnconfirmed  = "an expired lease is reported, and cancels the handler under CancelHandler"
	ruleStopped      = "a stopping instance claims and starts nothing"
	ruleStops        = "a stopping instance stops in time"
	ruleGrace        = "a shutdown cancels a handler when its grace period ends"
	ruleHandsOver    = "a stopped instance leaves nothing open"
	ruleCapacity     = "no more than MaxRuns"
	ruleNewer        = "a newer slot that is due is claimed before a takeover"
	ruleTakesReal    = "a takeover is of a run that was granted"
	ruleClaimOnly    = "claim-only: claims and finishes only"
	ruleRates        = "recalls once a heartbeat and once a lease"
	ruleClaimRate    = "a slot behind a grant that was never received waits for the end of its lease"
	ruleSpin         = "no spinning"
	ruleTimer        = "the longest timer is a minute"

	ruleAccounted   = "every due slot ends as a run or as a Skipped event"
	ruleSkew        = "an instance reports clock skew"
	ruleClaims      = "a healthy instance claims every slot in time"
	ruleReached     = "an early claim is resent when the store's clock reaches the slot"
	ruleStarve      = "no slot is lost while a healthy instance is up"
	ruleOwnGrant    = "no slot is skipped for a grant whose slot the instance has skipped"
	ruleTakeover    = "a run is taken over in time"
	ruleHealthy     = "a healthy holder is never replaced"
	ruleCatchUp     = "a missed slot is caught up"
	ruleOnce        = "catch-up runs the newest missed slot, once"
	ruleSkipped     = "catch-up does not run what overlap skipped"
	ruleNothingLeft = "nothing stays running once all have stopped and one has started again"

	ruleScreenedInTime  = "a healthy instance screens a slot within the jitter"
	ruleScreenedStandby = "a run that a read showed as granted is watched within a heartbeat"

	ruleOwed        = "an owed slot runs once a healthy instance has had the time"
	ruleNotOwed     = "a slot that was paused or is too old does not run"
	ruleOverlapHeld = "only a lease skips a slot for overlap"
	ruleMissed      = "an instance reports the missed slot of a one-off job"

	ruleOutage    = "a run whose holder stays alive is not repeated or closed after a complete outage"
	ruleLostGrant = "a grant that a living, connected instance never received does not end its run"
	ruleTools     = "the tools' verdict on a slot matches what happened to it"

	ruleReply = "RunNow returns in time, and its result matches the grants"

	ruleRetryOnce   = "a failure has one retry, with the next number"
	ruleRetryFailed = "a retry follows only a failure"
	ruleRetryManual = "a manual run is not retried"
	ruleRetryFinal  = "no retry follows a permanent error, a panic, a stuck handler or a cancellation"
	ruleRetryEarly  = "no retry starts before it is due"
	ruleRetryLimit  = "no first attempt of a retry starts after its limit"
	ruleRetryPaused = "no retry starts once a pause has lasted 15 s"
	ruleRetrySeen   = "every attempt of a retry has the scheduled slot and the retry's number"
	ruleRetryEvents = "no event reports a retry as a slot"
	ruleRetryAt     = "a Failed event announces only a retry that may start"
	ruleRetryStarts = "a healthy instance starts a due retry"
	ruleRetryUnset  = "a job without RetryFor causes no read for retries"

	ruleClosed = "a closed slot does not start by itself"

	ruleOneCommand = "a supervised skip job has one handler per instance"
	ruleRival      = "a supervised handler without a lease is cancelled when its run is granted again"
	ruleNotice     = "a notice reports a run that has ended badly, once"

	ruleRequestOnce    = "a request leads to at most one run"
	ruleRequestStarted = "a started request has a run"
	ruleRequestDropped = "a withdrawn or expired request has no run"
	ruleRequestKept    = "every attempt of a manual run has its requester and its re-run slot"
	ruleServed         = "a healthy instance serves requests"
	ruleManualYields   = "a manual run does not supersede a scheduled slot"
	rulePause          = "no scheduled handler starts once a pause has lasted 15 s"
	rulePauseSkips     = "only a pause skips a slot as paused"
	ruleCancelActs     = "an instance that acknowledges a cancellation has cancelled the handler"
	ruleCancelFinal    = "a run does not start again after an acknowledged cancellation"
	ruleCancelHolds    = "a cancelled run keeps its lease until the handler returns or the stop timeout passes"
)

// controlRules lists the invariants whose mutants need the seeds with operator control.
var controlRules = []string{
	ruleRequestOnce, ruleRequestStarted, ruleRequestDropped, ruleRequestKept, ruleServed,
	ruleManualYields, rulePause, rulePauseSkips, ruleCancelActs, ruleCancelFinal, ruleCancelHolds, ruleRetryPaused,
	ruleOwed, ruleNotOwed, ruleMissed,
}

// retryRules lists the invariants whose mutants need the seeds with RetryFor.
var retryRules = []string{
	ruleRetryOnce, ruleRetryFailed, ruleRetryManual, ruleRetryFinal, ruleRetryEarly, ruleRetryLimit,
	ruleRetryPaused, ruleRetrySeen, ruleRetryEvents, ruleRetryAt, ruleRetryStarts, ruleRetryUnset,
}

// tolerableRules lists the invariants that TestSimulationSearch allows a few seeds to violate. Every
// other invariant counts as one of safety, including a new one until it is listed here.
//
// Never list an invariant that checks the safety of a numbered guarantee. Because the simulation
// continues, a check that reports one of these must not skip a check of safety, or the ledger's update.
var tolerableRules = []string{
	// Work is done late or not at all. This includes the liveness of guarantees 5 and 8.
	ruleClaims, ruleReached, ruleStarve, ruleOwnGrant, ruleCatchUp, ruleOwed, ruleOverlapHeld, rulePauseSkips,
	ruleTakeover, ruleHandsOver, ruleNothingLeft, ruleStops, ruleServed, ruleRetryStarts,
	ruleScreenedInTime, ruleScreenedStandby, ruleStuck,

	// The protocol permits what an instance does, but another run or result should have had priority.
	ruleOutage, ruleLostGrant, ruleHealthy, ruleNewer, ruleOnce, ruleSkipped, ruleNotOwed, ruleManualYields, ruleResultKept,

	// A suspended host whose wall clock was set back cannot notice that its grant is stale.
	ruleCancelFinal,

	// A report is missing or wrong.
	ruleAccounted, ruleMissed, ruleSkew, ruleTools, ruleNotice, ruleUnproven, ruleReply, ruleRequestKept, ruleRetryAt, ruleRetryEvents,

	// The store receives needless calls.
	ruleRates, ruleClaimRate, ruleRetryUnset,
}

// simViolation describes a violated invariant.
type simViolation struct {
	rule string
	text string
	job  string
	slot int64
	from int64 // true time at which the report starts
}

func (v *simViolation) String() string {
	if v == nil {
		return "no invariant was violated"
	}
	return v.rule + ": " + v.text
}

// fail records a violation, which ends the simulation. Only the first violation is kept. A simCase
// may tolerate one invariant in order to observe its consequences. With simPlan.safetyOnly, a
// violation of one of the tolerableRules is recorded separately, and the simulation continues.
func (w *simWorld) fail(rule string, from int64, job string, slot int64, format string, args ...any) {
	if w.violation != nil || w.tolerated == rule {
		return
	}

	text := fmt.Sprintf(format, args...)
	if job != "" {
		where := job
		if slot != 0 {
			where += " " + simSlot(slot)
		}
		text = where + ": " + text
	}
	violation := &simViolation{rule: rule, text: text, job: job, slot: slot, from: from}

	if !w.plan.safetyOnly || !slices.Contains(tolerableRules, rule) {
		w.violation = violation
		return
	}

	isRepeat := slices.ContainsFunc(w.tolerable, func(v *simViolation) bool { return v.rule == rule })
	if !isRepeat {
		w.tolerable = append(w.tolerable, violation)
	}
}

func simItoa(n int) string { return strconv.Itoa(n) }
