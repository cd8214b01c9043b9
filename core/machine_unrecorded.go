package core

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file handles results that the store has not recorded yet. The instance keeps such a result
// and sends it before any claim of the same job, because granting a newer slot closes a run whose
// lease has expired, and the store would then reject the result.

// maxOverdueResults bounds the overdue results that are kept per job. An outage adds none beyond
// the runs that were already granted, but a store that grants claims and fails every finish would
// add one per slot.
const maxOverdueResults = 100

// markOverdue emits Unrecorded, which is the attempt's last event. Heartbeats stop, because a store
// that could renew the lease could also record the result.
func (m *machine) markOverdue(a *attempt) {
	if !a.overdue {
		a.overdue, a.renewalStopped = true, true
		m.logUncertainResult(a)
		m.emitEvent(Unrecorded{Run: m.publicRun(a), Outcome: a.outcome, Err: a.finishErr})
	}
}

// keepsResult reports whether the finish of an overdue attempt is still to be retried.
func (m *machine) keepsResult(a *attempt) bool {
	j := a.job
	if m.stopping || m.hasLeases() && j.wasClosedByNewerSlot(a.slot) {
		return false
	}
	newer := 0
	for _, other := range j.unrecordedAttempts() {
		if other.overdue && other.slot > a.slot {
			newer++
		}
	}
	return newer < maxOverdueResults
}

// wasClosedByNewerSlot reports whether the grant of a newer slot is known to have ended slot's run.
func (j *job) wasClosedByNewerSlot(slot int64) bool {
	return j.spec.Timing.Overlap == OverlapSkip && j.newestGranted > slot
}

// unrecordedAttempts returns the job's attempts whose finish has failed at least once.
func (j *job) unrecordedAttempts() []*attempt {
	var attempts []*attempt
	for _, p := range j.runStates() {
		if a, granted := p.(*attempt); granted && a.finishErr != nil {
			attempts = append(attempts, a)
		}
	}
	return attempts
}

// flushResults resends the job's unrecorded results without waiting for their backoff.
func (m *machine) flushResults(now instant, j *job) {
	for _, a := range j.unrecordedAttempts() {
		if !a.finishInFlight {
			m.sendFinishRequest(now, a)
			a.onTimer(m, now)
		}
	}
}

// resumeHeldClaims continues the claims that waited for a's finish, which has ended or failed.
// After a failure they keep waiting, with two exceptions. If the store serves reads, the failure
// may concern only this result, which must not block the job. Otherwise a manual claim is
// abandoned, because its caller expects a prompt error.
func (m *machine) resumeHeldClaims(now instant, a *attempt) {
	reads := &m.health.Reads
	servesReads := reads.Err == nil && a.finishSent.mono >= reads.RecoveredAt
	for _, p := range slices.Clone(a.job.runStates()) {
		c, isClaim := p.(*claim)
		switch {
		case !isClaim || c.ended || c.state != claimAwaitingFinish:
		case a.ended || servesReads:
			c.ignoresResults = !a.ended
			c.onTimer(m, now)
			c.ignoresResults = false // if the claim had to wait again, the result goes first again
		case c.manual != nil:
			m.abandonClaim(now, c)
		}
	}
}

// lateResult records when a run really ended. The store dates the end to the arrival of the finish,
// so after an outage the run would appear to overlap the slots that were missed.
type lateResult struct {
	slot    int64
	number  int
	endedAt int64 // in Unix milliseconds
}

// realEnd returns when the run whose last attempt is last ended, if this instance knows better than
// the store.
func (j *job) realEnd(last *store.Attempt) (endedAt int64, ok bool) {
	if j.extra == nil || j.extra.lateResult == nil {
		return 0, false
	}
	r := j.extra.lateResult
	return r.endedAt, r.slot == last.Slot && r.number == last.Attempt
}
