package machine

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file checks the store's responses to claims, and records the grants.

// checkClaimResponse verifies the store's response to a claim and updates the ledger.
func (l *simLedger) checkClaimResponse(p *simProcess, c *simCall, req *store.ClaimRequest, ans *store.ClaimAnswer, err error) {
	if err != nil {
		l.fail(ruleValid, req.Slot, "%s's claim: %v", p.name, err)
		return
	}

	now := l.world.store.now()
	l.clampLeases(now)
	if sent := l.world.store.clockAt(c.sent); req.Reason == store.ReasonCatchUp && sent < req.Slot {
		l.tooEarly[simEarlyCatchUp{p, req.Slot}] = true // set even if this response is lost and a duplicate arrives much later
	}

	r := l.runs[req.Slot]
	live := r.live(now)
	unfinished := r != nil && !r.ended
	isUnknown := r == nil || l.forgotten(r.last())

	justified := true
	switch ans.Verdict {
	case store.VerdictWon:
		if a := l.ids[req.ID]; a != nil {
			l.checkRepeatedGrant(a, p, c, req, ans, now)
		} else {
			l.recordGrant(p, c, req, ans, now)
		}
		return
	case store.VerdictRunning:
		isStaleClaim := unfinished && req.After != r.last().number
		isHeld := live || isStaleClaim
		justified = isHeld && l.matchesHolder(ans, r, now) && ans.Attempt == r.last().number
	case store.VerdictOverlap:
		other := l.runs[ans.Slot]
		justified = ans.Slot != req.Slot && other.blocks(req, now) && l.matchesHolder(ans, other, now)
		if ans.Paused {
			justified = l.pauseBlocks(req, now)
		}
		l.world.coverage.Overlaps++
		l.declined[req.Slot] = true
	case store.VerdictFinished:
		justified = l.matchesFinished(ans, r)
	case store.VerdictSuperseded:
		justified = l.granted && req.Slot < l.newest && !live
		l.checkSuperseded(p, c, req)
		if unfinished {
			l.close(r, c, req)
			if r.last().released {
				r.endedAt = r.last().endedAt // history does not record when a released run was superseded
			}
		}
	case store.VerdictExhausted:
		justified = unfinished && !live && r.counted >= r.max
		l.world.coverage.Exhausted++
		if unfinished {
			l.checkLostGrant(r.last(), c)
			l.close(r, c, req)
		}
	case store.VerdictLate:
		l.declined[req.Slot] = true
		justified = isUnknown && now-req.Slot > (req.MaxLate+store.LateTolerance).Milliseconds()
	case store.VerdictEarly:
		justified = isUnknown && req.Slot-now > req.MaxEarly.Milliseconds()
		l.world.coverage.Early++
	}

	if a := l.ids[req.ID]; a != nil && a.isOpen && !l.forgotten(a) {
		justified = false // a repeated claim for an open attempt must return VerdictWon again
	}
	l.historySize = req.HistorySize
	if !justified {
		l.fail(ruleVerdict, req.Slot, "%s received the verdict %v, but %s", p.name, ans.Verdict, l.describe(r, now))
	}
}

// blocks reports whether r, which may be nil, is live and must not overlap with the run that req claims.
func (r *simRun) blocks(req *store.ClaimRequest, now int64) bool {
	if !r.live(now) {
		return false
	}
	return r.last().skip || req.Overlap == store.OverlapSkip
}

// pauseBlocks reports whether the job's own pause must deny req. A manual run ignores a pause.
func (l *simLedger) pauseBlocks(req *store.ClaimRequest, now int64) bool {
	r := l.runs[req.Slot]
	continuesManualRun := r != nil && r.request != nil
	return l.pause.Stands(now) && !req.ByHand && !continuesManualRun
}

// matchesFinished reports whether the verdict Finished is right for r, which may be nil.
func (l *simLedger) matchesFinished(ans *store.ClaimAnswer, r *simRun) bool {
	if r == nil {
		return false
	}

	isFinal := r.ended || l.world.plan.kind == store.KindClaimOnly
	statusMatches := ans.Status == 0 || ans.Status == r.last().status()
	return isFinal && statusMatches
}

// checkRepeatedGrant verifies a grant for a claim id that was granted before.
func (l *simLedger) checkRepeatedGrant(a *simAttempt, p *simProcess, c *simCall, req *store.ClaimRequest, ans *store.ClaimAnswer, now int64) {
	switch {
	case a.token != ans.Token || a.number != ans.Attempt || a.run.slot != req.Slot:
		l.fail(ruleOneClaimID, req.Slot,
			"the claim that was granted as attempt %d with token %d is granted again as attempt %d with token %d",
			a.number, a.token, ans.Attempt, ans.Token)
	case !a.isOpen && l.world.plan.kind == store.KindLease:
		l.fail(ruleDead, req.Slot, "attempt %d of %s, which is over, is granted again", a.number, p.name)
	case l.world.plan.kind == store.KindLease && ans.Left.Milliseconds() > max(0, a.end-now):
		l.fail(ruleAssumedLease, req.Slot,
			"the store reports to %s that %v of the lease are left, but %d ms are left", p.name, ans.Left, a.end-now)
	}

	if !c.isDuplicate {
		l.world.coverage.SettledByID++
	}
}

// recordGrant verifies a new attempt and adds it to the ledger.
func (l *simLedger) recordGrant(p *simProcess, c *simCall, req *store.ClaimRequest, ans *store.ClaimAnswer, now int64) {
	r := l.runs[req.Slot]
	var before *simAttempt
	number := 1
	if r != nil {
		before = r.last()
		number = before.number + 1
	}

	fail := func(rule, format string, args ...any) { l.fail(rule, req.Slot, format, args...) }
	lease := l.world.plan.kind == store.KindLease
	isSuperseded := l.granted && req.Slot < l.newest
	switch {
	case !lease && r != nil:
		fail(ruleOneWinner, "%s wins the slot, and %s has won it before", p.name, before.proc.name)
	case ans.Attempt != number:
		fail(ruleOneWinner, "attempt %d is granted to %s; want attempt %d", ans.Attempt, p.name, number)
	case ans.Token <= l.lastToken && lease:
		fail(ruleTokens, "token %d is granted after %d", ans.Token, l.lastToken)
	case before.wasLive(now):
		fail(ruleHeld,
			"attempt %d is granted to %s while %s holds attempt %d for %d ms more",
			number, p.name, before.proc.name, before.number, before.end-now)
	case r != nil && r.ended:
		fail(ruleOver, "attempt %d is granted to %s, but the run has ended", number, p.name)
	case r != nil && r.counted >= r.max:
		fail(ruleAttempts, "attempt %d is granted although %d of %d allowed attempts were used", number, r.counted, r.max)
	case lease && isSuperseded && !l.wentBack(now):
		fail(ruleNewest, "the slot is granted to %s after the newer slot %s", p.name, simSlot(l.newest))
	case r == nil && now-req.Slot > (req.MaxLate+store.LateTolerance).Milliseconds():
		fail(ruleLate, "%s is granted a first attempt %d ms after the slot", p.name, now-req.Slot)
	case l.pauseBlocks(req, now):
		fail(ruleVerdict, "%s is granted the run, although the job is paused", p.name)
	case r == nil && req.Slot-now > req.MaxEarly.Milliseconds():
		fail(ruleEarly, "%s is granted a first attempt %d ms before the slot", p.name, req.Slot-now)
	}

	if r == nil {
		r = &simRun{slot: req.Slot, retry: retryNumberOf(req), max: req.MaxAttempts, firstAt: now}
		l.runs[req.Slot] = r
		l.open = append(l.open, r)
		i, _ := slices.BinarySearch(l.slots, r.slot)
		l.slots = slices.Insert(l.slots, i, r.slot)
		if req.ByHand {
			l.world.operator.checkManualGrant(p, r, req)
		} else if r.retry > 0 {
			l.checkRetryGrant(r, req, now)
		}
	}
	if r.request != nil {
		l.manualSlots[ans.Token] = r.slot
	}

	length := req.Lease.Milliseconds()
	a := &simAttempt{
		run:       r,
		schedule:  req.Schedule,
		number:    number,
		token:     ans.Token,
		id:        req.ID,
		proc:      p,
		holder:    req.Instance,
		reason:    req.Reason,
		skip:      req.Overlap == store.OverlapSkip,
		end:       now + length,
		length:    length,
		isOpen:    true,
		at:        l.world.now,
		startedAt: now,
	}

	if before != nil && before.isOpen {
		l.checkOutageSurvivor(before, c, req)
		l.closeAttempt(before)
		l.world.coverage.Takeovers++
	} else if before != nil {
		l.world.coverage.HandOvers++
	}

	r.attempts = append(r.attempts, a)
	r.counted++
	l.ids[a.id] = a
	l.mixed = l.mixed || isSuperseded
	l.lastToken = max(l.lastToken, ans.Token)
	l.historySize = req.HistorySize

	if !l.granted {
		l.granted = true
		l.first = r.slot
		l.newest = r.slot
	}
	l.newest = max(l.newest, r.slot)

	if r.slot > l.world.trueTime()+simHour/2 {
		if l.ahead[1] < l.world.trueTime() {
			l.ahead[0] = r.slot // the previous period with clocks ahead is in the past
		}
		l.ahead = [2]int64{min(l.ahead[0], r.slot), max(l.ahead[1], r.slot)}
	}

	if lease {
		l.checkNoOverlap(r, a, now)
		l.closeOthers(c, req)
	}

	l.world.coverage.Grants++
	if c.isDuplicate || c.done || p.dead {
		l.world.coverage.GrantedUnasked++
	}
	l.world.record(simEntry{
		actor: "store",
		what:  "grants attempt {n} to " + p.name + " for {d}",
		job:   l.job,
		slot:  r.slot,
		n:     int64(number),
		d:     req.Lease,
	})
	l.checkGrant(a, before, c)
}

func (a *simAttempt) wasLive(now int64) bool { return a != nil && a.live(now) }

// checkNoOverlap verifies that no other run of the job holds a live lease if either run uses
// OverlapSkip.
func (l *simLedger) checkNoOverlap(r *simRun, a *simAttempt, now int64) {
	for _, o := range l.open {
		conflicts := a.skip || o.last().skip
		if o != r && o.live(now) && conflicts {
			l.fail(ruleNoOverlap, r.slot,
				"%s holds this slot while %s holds slot %s for %d ms more",
				a.proc.name, o.last().proc.name, simSlot(o.slot), o.last().end-now)
		}
	}
}

func (l *simLedger) closeOthers(c *simCall, req *store.ClaimRequest) {
	for _, o := range slices.Clone(l.open) {
		if o.slot != req.Slot && !o.live(l.world.store.now()) {
			l.close(o, c, req)
		}
	}
}
