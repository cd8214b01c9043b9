package machine

import (
	"errors"
	"time"
)

// An operator can close a slot, which must then be neither retried nor caught up. The claim rules know
// nothing of closures, so an instance reads the job's record before it creates such a claim. The claim can
// then wait for its jitter, for capacity or for the store, and its read becomes outdated. For example:
//
//	10:01:00  A retry is due, and the slot is not closed. The claim waits for capacity.
//	10:01:10  An operator closes the slot.
//	10:01:20  The instance loses its connection, so its polls do not show the closure.
//	10:02:00  The read is outdated, so the claim is dropped. Only a new read can create another.
//
// A closed slot can still start if:
//
//   - Its claim is sent within maxReadAge of a read that preceded the closure.
//   - Such a claim gets no response. It is resent until its deadline, because it may have been granted.
//   - A catch-up waits behind other claims on a slow store, which more reads would only slow further.
//   - A catch-up proceeds without the record; see maxJobsQueryFailures.
//
// A retry has no such fallback. While the records cannot be read, no retry of that query's jobs starts.

// maxReadAge is how long a read permits the claim of a retry or a catch-up. It exceeds the time between two
// reads for a waiting retry, which is at most retryPoll plus MaxSweepInterval.
const maxReadAge = time.Minute

var errSlotClosed = errors.New("an operator has closed the slot")

// hasOutdatedRead reports whether c's slot may have been closed too long ago for c to be sent.
func (c *Claim) hasOutdatedRead(now Instant) bool {
	return !c.maybeGranted && now.Since(c.readAt) > maxReadAge
}

// mustRecheckCatchUp reports whether c is a catch-up that must repeat its check. A claim that waits for
// capacity repeats it only when capacity is free, so each waiting catch-up costs at most one read per maxReadAge.
func (m *Machine) mustRecheckCatchUp(now Instant, c *Claim) bool {
	wasChecked := c.isCatchUp() && c.check.isDone() && m.SupportsJobsQuery
	return wasChecked && c.hasOutdatedRead(now) && !m.atCapacity()
}

// isClosed reports whether an operator has closed the slot.
func (s *slotCheck) isClosed(slot int64) bool {
	return s.Record != nil && s.Record.Closures.Find(slot, 0) != nil
}
