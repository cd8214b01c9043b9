package machine

import (
	"cmp"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
	"github.com/anarchon-go/anarchon/core/internal/monotonic"
	"github.com/anarchon-go/anarchon/core/store"
)

// A lease that was never renewed does not prove a crash, because its holder may still be collecting the
// grant from a slow store, and a resent claim renews nothing. If the run has no attempts left, a takeover
// could only close it. That takeover therefore waits for eight leases after the expiry, and for at most
// maxUnrenewedWait. For example, with MaxAttempts 1:
//
//	10:00:00  The store grants A's claim. The response and A's resends time out.
//	10:00:30  The lease expires. B sends no takeover before 10:04:30.
//	10:00:50  A resend gets the grant. A renews the lease, and starts the handler.
//
// The wait ends one Lease before the job's next slot, whose grant would close the run without the event
// Skipped. A manual run does not wait, and closes the run in that way.
//
// A standby judges by its own settings, so a deploy that raises MaxAttempts or shortens Lease can omit the
// wait, and a deploy that lowers MaxAttempts can delay a restart. A backend that reports no End gets no wait.

// maxUnrenewedWait ends the wait before the tools report a run without a holder, which takes five minutes.
const maxUnrenewedWait = 4 * time.Minute

func unrenewedWait(j *Job) time.Duration { return min(8*j.spec.Timing.Lease, maxUnrenewedWait) }

// leaseWasRenewed reports whether a lease with the given grant time and end has had a heartbeat. The first
// heartbeat can follow the grant by only 3/8 of its interval; see [kernel.Lease.FirstHeartbeatIsNear].
func (j *Job) leaseWasRenewed(grantedAt, end int64) bool {
	t := &j.spec.Timing
	return kernel.Elapsed(end, grantedAt) > t.Lease+t.Heartbeat/4
}

// unrenewedWaitEnd returns when the wait for the holder of a listed run ends, or 0 if the holder has
// renewed the lease. storeNow is the time of the recall, or 0 if the store has no clock.
//
// A token is at least the time of its grant (R-TOKEN-2). After the store's clock was set back, tokens are
// ahead of that clock, and a renewed lease gets the wait too.
func unrenewedWaitEnd(now Instant, j *Job, run *store.UnfinishedRun, storeNow int64) monotonic.Time {
	t := &j.spec.Timing
	wasRenewed := j.leaseWasRenewed(int64(run.Token), run.End)
	if run.End == 0 || wasRenewed {
		return 0
	}

	expiredFor := kernel.Elapsed(cmp.Or(storeNow, now.Millis()), run.End)
	expiredFor = min(max(expiredFor, -t.Lease), unrenewedWait(j)) // do not trust the store's values
	return now.Mono.Add(unrenewedWait(j) - expiredFor)
}

// closesTooSoon reports whether a takeover of b could only close a run whose holder may still be
// collecting the grant. A probe closes nothing.
func (m *Machine) closesTooSoon(now Instant, b *standby) bool {
	j, t := b.job, &b.job.spec.Timing

	// If only a verdict has shown an attempt, it may count, and its lease may be unrenewed.
	unlisted := b.number - b.listed.attempt
	waitEnd := b.listed.waitEnd
	if unlisted > 0 {
		waitEnd = b.grace.leaseExpiry.Add(unrenewedWait(j))
	}

	isHeldByOther := b.grace.leaseExpiry != 0
	onlyCloses := b.listed.counted+unlisted >= t.MaxAttempts && !m.needsProbe(&b.runBase)
	if !isHeldByOther || !onlyCloses || now.Mono >= waitEnd {
		return false
	}

	next := m.nextSlot(j, b.slot) // on a slow clock, j.slot is still the run's own slot
	return next == noSlot || kernel.Elapsed(next, now.Millis()) > t.Lease
}
