package rules

import "github.com/anarchon-go/anarchon/core/store"

// Heartbeat renews the lease of an open attempt. An expired lease is renewed too, because the run
// has not been taken over and its holder may continue (R-LEASE-4). For any other token, Heartbeat
// reports the lease as lost and renews nothing (R-TOKEN-3).
func (j *Job) Heartbeat(now int64, q *store.HeartbeatRequest) store.HeartbeatAnswer {
	j.CutLeases(now)
	a := j.Run(q.Slot)
	if a == nil || !a.Open() || a.Token != q.Token {
		return store.HeartbeatAnswer{Now: now}
	}

	// (R-LEASE-5) A lease is never shortened. If more time remains than was requested, record the
	// remainder as the lease length, because the next CutLeases would otherwise shorten the lease.
	end := max(a.LeaseEnd, now+MS(q.Lease))
	length := max(MS(q.Lease), end-now)
	if end != a.LeaseEnd || length != a.Lease {
		a.LeaseEnd = end
		a.Lease = length
		j.markUpdated(a)
	}
	return store.HeartbeatAnswer{Renewed: true, Now: now}
}

// Finish ends or releases an attempt. a is the attempt of q.Slot that was granted q.Token, or nil
// if the store no longer has its record. If a is the last attempt of an unfinished run, it must be
// the same pointer as in j.Runs. The result depends only on a, not on later attempts.
func (j *Job) Finish(now int64, q *store.FinishRequest, a *Attempt) store.FinishAnswer {
	j.CutLeases(now)
	released := q.Outcome == store.OutcomeReleased
	switch {
	case a == nil:
		return store.FinishAnswer{Now: now}
	case !a.Open():
		// (R-FINISH-2, R-FINISH-3) If the attempt already ended with the same outcome, this request
		// is a resend after a lost response. If it ended in another way, the caller has lost the
		// lease.
		same := a.Status == q.Outcome.Status() && a.HandedOver == released
		return store.FinishAnswer{Recorded: same, Now: now}
	}

	a.Status = q.Outcome.Status()
	a.EndedAt = now
	a.Error = store.CutError(q.Error)
	if released {
		// (R-FINISH-4) The run stays unfinished and has no lease. The attempt does not count,
		// because shutting down an instance must not use up the run's attempts.
		a.HandedOver = true
		a.Counted--
		j.markUpdated(a)
	} else {
		j.endRun(a, now)
		j.trimHistory(now)
	}
	return store.FinishAnswer{Recorded: true, Now: now}
}
