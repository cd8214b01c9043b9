package machine

import "slices"

// This file tells whether a run was in a slot's way, from the grants, renewals and finishes that the ledger
// has seen. If heldAt finds a run, the slot must not be caught up. Unless mayHaveBeenHeldAt finds one, the slot
// must not count as an overlap.

// heldAt returns an older run that was held at the slot's time, or nil. The run must have been held
// both on the store's clock and in true time, because an attempt that spans a jump of the store's
// clock appears to have lasted for hours.
func (l *simLedger) heldAt(slot int64) *simRun {
	due := trueTimeOf(slot)
	return l.findOlderRun(slot, func(r *simRun) bool {
		return slices.ContainsFunc(r.attempts, func(a *simAttempt) bool {
			hadLapsed := slices.ContainsFunc(a.lapses, func(l simLapse) bool { return l.expiredAt <= slot && slot < l.renewedAt })
			hadBegun := a.startedAt <= slot && a.at <= due
			hadLease := a.end > slot && !hadLapsed
			closedLater := a.endedAt > slot && a.closedAt > due
			wasOpen := a.isOpen || closedLater
			return hadBegun && hadLease && wasOpen
		})
	})
}

// mayHaveBeenHeldAt reports whether an attempt of an older run had a lease at the slot's time, on the store's
// clock. That includes a time in which the lease had expired, if its holder renewed it afterwards.
//
// Limit: "An outage is not a crash", such a run continues as the same attempt.
func (l *simLedger) mayHaveBeenHeldAt(slot int64) bool {
	hadLease := func(a *simAttempt) bool {
		wasOpen := a.startedAt <= slot && (a.isOpen || slot < a.endedAt)
		return wasOpen && (slot < a.end || a.hidesExpiry())
	}
	return l.findOlderRun(slot, func(r *simRun) bool { return slices.ContainsFunc(r.attempts, hadLease) }) != nil
}

// hidesExpiry reports whether a has ended, and the store no longer shows when its lease expired.
//
// Limit: [store.Attempt.ExpiredAt] is optional.
func (a *simAttempt) hidesExpiry() bool { return !a.isOpen && !a.proc.world.plan.reportsExpiry() }

// recordLeasesShown records that the store serves a read of the jobs to p now, and for which of them the read
// shows a run with a lease. nil stands for all jobs.
func (p *simProcess) recordLeasesShown(jobs []string) {
	now := p.world.store.now()
	isLive := func(r *simRun) bool { return r.live(now) }
	for _, v := range p.jobs {
		if slices.ContainsFunc(v.ledger.open, isLive) && (jobs == nil || slices.Contains(jobs, v.ledger.job)) {
			v.leaseShownAt = now
		}
	}
}

// findOlderRun returns a run of an older slot that satisfies match, or nil. It searches the runs
// that the store retains: all unfinished runs and the newest HistorySize ended ones.
func (l *simLedger) findOlderRun(slot int64, match func(*simRun) bool) *simRun {
	for _, r := range l.open {
		if r.slot < slot && match(r) {
			return r
		}
	}

	kept := l.world.plan.spec(l.no, 0).Timing.HistorySize
	older, _ := slices.BinarySearch(l.slots, slot)
	for i := older - 1; i >= 0 && kept > 0; i-- { // a handler may run for hours
		if r := l.runs[l.slots[i]]; r.ended {
			if match(r) {
				return r
			}
			kept--
		}
	}
	return nil
}
