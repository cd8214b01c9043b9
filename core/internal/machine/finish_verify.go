package machine

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// This file handles the responses to a finish that do not show whether the attempt was taken over. The
// job's history decides those.
//
// The read misses a run that more than catchUpHistory attempts have followed, as after a long
// suspension. Its outcome is then emitted as unproven, even if the run was taken over.

// finishVerifier ends an attempt, given the job's history or the error of its read.
type finishVerifier func(now Instant, a *Attempt, history []store.Attempt, err error)

// readFinishHistory reads the history of a's job for verify. The read counts as a finish in flight.
func (m *Machine) readFinishHistory(now Instant, a *Attempt, verify finishVerifier) {
	a.finishInFlight = true
	a.finishSent = now
	a.lease.StopRenewing()

	handle := func(now Instant, ans store.HistoryAnswer, err error) {
		if a.ended || !a.finishInFlight {
			return
		}
		verify(now, a, ans.Attempts, err)
		m.resumeHeldClaims(now, a)
	}
	m.readHistory(now, a.job.spec.Name, catchUpHistory, a.policy.callTimeout(), handle)
}

// verifyFinish ends an attempt whose resent finish was rejected, as lost or as recorded.
func (m *Machine) verifyFinish(now Instant, a *Attempt, history []store.Attempt, err error) {
	takenOver := slices.ContainsFunc(history, func(stored store.Attempt) bool {
		isOwnAttempt := stored.Slot == a.slot && stored.Attempt == a.number
		return isOwnAttempt && stored.Status == store.StatusInterrupted && !stored.HandedOver
	})
	if err == nil && takenOver {
		m.endAsLost(now, a)
	} else {
		m.endAsRecorded(now, a, finishUnproven)
	}
}

// mayReportFalseDeath reports whether a's recorded finish would be reported as the death of a run that
// another instance may have taken over or closed. The store confirms the outcome interrupted in that case too
// (R-FINISH-3). A takeover before the lease has expired here needs a jump of the store's clock, and is
// not worth a read in every shutdown.
func (m *Machine) mayReportFalseDeath(now Instant, a *Attempt) bool {
	reportsDeath := a.outcome == store.OutcomeInterrupted && !IsDeliberate(a.result)
	return reportsDeath && m.hasLeases() && a.lease.HasExpired(now)
}

// verifyInterruption ends an attempt whose finish as interrupted was confirmed. The attempt is lost if a
// takeover, another claim or an operator had ended it before, because that party reports how the run ends.
// The record then has no error text, or the operator's.
func (m *Machine) verifyInterruption(now Instant, a *Attempt, history []store.Attempt, err error) {
	own := control.Find(history, func(stored store.Attempt) bool { return stored.Slot == a.slot && stored.Attempt == a.number })
	switch {
	case err != nil || own == nil:
		m.endAsRecorded(now, a, finishUnproven)
	case own.Error == "" || control.NamesOperator(own.Error):
		m.endAsLost(now, a)
	default:
		m.endAsRecorded(now, a, finishProven)
	}
}
