package machine

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
	"github.com/anarchon-go/anarchon/core/store"
)

// A call costs the store as much as dozens of requests, so an attempt's first finish is held while other
// handlers are running, and all held finishes are sent together. For example:
//
//	2.0 s  A returns after 2 s. Its finish may be held until 2.5 s.
//	2.2 s  B returns after 0.4 s. Its finish may be held until 2.3 s.
//	2.3 s  Both finishes are sent. They would be sent earlier if the last handler returned.
//
// A held attempt renews its lease, and does not count towards MaxRuns.

const (
	minFinishHold = 10 * time.Millisecond
	maxFinishHold = time.Second
)

// holdFinish holds a's first finish. The timer of a sends it, unless that of another attempt is earlier.
func (m *Machine) holdFinish(now Instant, a *Attempt) {
	a.finishIsHeld = true
	a.resendAt = now.Mono.Add(m.finishHold(now, a))
	m.heldFinishes = append(m.heldFinishes, a)
}

// finishHold returns how long a's finish may be held.
func (m *Machine) finishHold(now Instant, a *Attempt) time.Duration {
	if !m.BatchesFinishes || len(m.handlers) == 0 {
		return 0
	}

	// A crash during the hold repeats a run that has ended, so the hold is a fraction of the run's duration.
	// It takes little of the lease, of which a slow store may need the rest.
	hold := min(a.took/4, a.lease.Left(now)/16, maxFinishHold)

	isAwaited := m.stopping || a.job.removed() || a.cause != nil || a.outcome == store.OutcomeReleased
	if isAwaited || hold <= minFinishHold {
		return minFinishHold
	}

	// The run must not overlap the next slot, also if the store is slow or another instance's clock is ahead.
	if next := m.nextSlot(a.job, a.slot); next != noSlot {
		hold = min(hold, kernel.Elapsed(next, now.Millis())/8)
	}
	return max(hold, minFinishHold)
}

// sendHeldFinishes sends all held finishes.
func (m *Machine) sendHeldFinishes(now Instant) {
	for _, a := range m.heldFinishes {
		a.finishIsHeld = false
		a.finishDeadline = min(now.Mono.Add(a.policy.Timing.StopTimeout), m.lastSupervisedFinish(a))
		if m.stopping && a.lease.RenewalStopped() { // shutdown already gave up on this handler; do not delay it again
			a.finishDeadline = now.Mono
		}

		m.sendFinishRequest(now, a)
	}
	m.heldFinishes = nil
}

// awaitsFirstFinish reports whether a run of the job has ended on this instance, and its first finish is
// held or in flight.
func (j *Job) awaitsFirstFinish() bool {
	return slices.ContainsFunc(j.runStates(), func(state runState) bool {
		a, isAttempt := state.(*Attempt)
		return isAttempt && a.phase == phaseFinishing && a.finishErr == nil
	})
}
