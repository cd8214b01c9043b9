// Package screen saves claims that would be refused. With many instances, most claims of a slot
// arrive after another instance has won it, and a refused claim costs the store much more than a
// read. An instance that has mostly been losing therefore reads the state of its due jobs first.
//
// [Policy] decides when to read, and [Resolve] decides which claims the read makes unnecessary. The
// package does no I/O and reads no clock.
package screen

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Resolve returns the answer that a lease store would have given to q when it reported the state s
// at its time now. The verdict is Running or Finished. ok is false if q must be sent, because the
// claim could be granted, could change the store, or has an answer that s does not determine.
//
// q must never have been sent, because s does not show which claim ID holds a run.
func Resolve(q *store.ClaimRequest, s *store.JobState, now int64) (_ store.ClaimAnswer, ok bool) {
	last := &s.Last
	switch {
	case q.After != 0 || q.ByHand:
	case now == 0 || !s.Granted || s.Lease <= 0 || last.Attempt < 1: // never granted, or the backend omits fields
	case s.Newest != q.Slot || last.Slot != q.Slot:
	case s.Fingerprint != q.Fingerprint || s.HistorySize != q.HistorySize: // even a refused claim stores these
	case last.HandedOver:
	case last.Status == store.StatusRunning:
		// A lease with its full length left may have been clamped after the store's clock went
		// back, and a claim would store the clamped value.
		if left := s.End - now; s.Unfinished && last.Instance != "" && left > 0 && left < s.Lease.Milliseconds() {
			return store.ClaimAnswer{
				Verdict: store.VerdictRunning, Attempt: last.Attempt, Holder: last.Instance, Left: time.Duration(left) * time.Millisecond,
				Fingerprint: s.Fingerprint, Now: now,
			}, true
		}
	case !s.Unfinished && (last.Status == store.StatusSuccess || last.Status == store.StatusFailed):
		return store.ClaimAnswer{Verdict: store.VerdictFinished, Status: last.Status, Fingerprint: s.Fingerprint, Now: now}, true
	}
	return store.ClaimAnswer{}, false
}

// Resolvable reports whether a is a kind of answer that [Resolve] returns for a claim with the given
// fingerprint. It estimates whether a read could have saved a claim that was sent.
func Resolvable(a *store.ClaimAnswer, fingerprint string) bool {
	if a.Now == 0 || a.Fingerprint != fingerprint {
		return false
	}
	return a.Verdict == store.VerdictRunning && a.Left > 0 ||
		a.Verdict == store.VerdictFinished && (a.Status == store.StatusSuccess || a.Status == store.StatusFailed)
}
