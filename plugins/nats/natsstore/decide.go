package natsstore

import "github.com/anarchon-go/anarchon/core/store"

// decideClaim answers a claim of a slot that already has a record. A retry of the winning claim
// gets the same grant as long as the run has not finished.
func decideClaim(s *storedRecord, q *store.ClaimRequest) store.ClaimAnswer {
	if s.ID == q.ID.String() && s.Instance == q.Instance && s.Status == store.StatusRunning {
		return wonAnswer(s.tok)
	}
	// Report the fingerprint of the previous granted claim, which is the claim that took this slot.
	return store.ClaimAnswer{Verdict: store.VerdictFinished, Status: s.Status, Fingerprint: s.Fingerprint}
}

func wonAnswer(t store.Token) store.ClaimAnswer {
	return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: t}
}

// decideFinish applies a finish to s, the record of its slot, which may be nil. It returns the
// record to write, or nil if nothing changes. recorded is false if the token is not that of the
// grant, or if the run has already finished with another outcome.
func decideFinish(s *storedRecord, q *store.FinishRequest) (write *record, recorded bool) {
	switch {
	case s == nil || s.tok != q.Token:
		return nil, false
	case s.Status != store.StatusRunning:
		return nil, s.Status == q.Outcome.Status()
	}

	r := *s.record
	r.Status = q.Outcome.Status()
	r.Error = store.CutError(q.Error)
	r.Token = s.tok
	r.StartedAt = s.startedAt()
	return &r, true
}
