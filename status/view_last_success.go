package status

import (
	"cmp"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// lastSuccess is when a job last succeeded, as far as the history that was read shows.
type lastSuccess struct {
	At int64 // when the last successful run ended; 0 if the history has none

	// If At is 0, Runs is how many runs have ended without a success, and Since is the oldest one's slot.
	Runs  int
	Since int64
}

// findLastSuccess returns the last success of a job that needs attention. It returns nil for any other job,
// if no run has ended, or if attempts does not reach the job's last run.
func (r *row) findLastSuccess(attempts []store.Attempt) *lastSuccess {
	if !r.NeedsAttention() {
		return nil
	}

	isCurrent := len(attempts) > 0 && attempts[0].Slot >= r.Newest
	if !isCurrent {
		attempts = nil
	}

	var found lastSuccess
	for _, a := range append(r.LastAttempts(), attempts...) {
		if a.Status == store.StatusSuccess {
			found.At = max(found.At, cmp.Or(a.EndedAt, a.Slot))
		}
	}
	if found.At != 0 {
		return &found
	}

	for _, s := range overview.Slots(attempts, nil) {
		last := s.Attempts[len(s.Attempts)-1]
		if last.Status != store.StatusRunning && !last.HandedOver {
			found.Runs++
			found.Since = s.At
		}
	}
	if found.Runs == 0 {
		return nil
	}
	return &found
}
