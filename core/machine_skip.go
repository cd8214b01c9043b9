package core

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file ends the claims that have no verdict, and reports why a slot was not run.

// abandonOlderClaims abandons the claims of slots before slot, which has just become due. It also
// ends the standbys of unknown claims that can no longer be granted or held, so that a long outage
// does not accumulate one per slot.
func (m *machine) abandonOlderClaims(now instant, j *job, slot int64) {
	unknown := 0
	for i := len(j.runStates()) - 1; i >= 0; i-- {
		switch p := j.runStates()[i].(type) {
		case *standby:
			if p.unknownClaim == nil {
				continue
			}
			mayBeHeld := now.since(p.since) < j.spec.Timing.Lease // only the claim's id can release such a grant
			if unknown++; unknown > maxUnknownClaims || !mayBeHeld && !m.mayStillBeGranted(now, p) {
				m.endRun(p)
			}
		case *claim:
			switch {
			case p.slot >= slot || p.early || p.fromStandby():
			case p.state == claimInFlight:
				p.abandoned = true // the response is still handled, but an error is not retried
			default:
				m.abandonClaim(now, p)
			}
		}
	}
}

// abandonClaim gives up a claim that was not resolved in time and reports why.
func (m *machine) abandonClaim(now instant, c *claim) {
	if c.fromStandby() {
		m.resumeWatching(now, c)
		return
	}
	reason := SkipUnreachable
	switch {
	case c.maybeGranted:
		reason = SkipUnknown
	case c.job.removed():
		reason = SkipRemoved
	case c.state == claimAtCapacity:
		reason = SkipCapacity
	case c.state == claimAwaitingFinish && c.manual != nil:
		c.lastErr = fmt.Errorf("%w: the store has not recorded the job's previous result: %v", store.ErrNotApplied, c.lastErr)
	case c.state == claimAwaitingCheck:
		c.lastErr = cmp.Or(c.lastErr, m.health.Err(), errSlotUnchecked)
	case c.state == claimAwaitingHolder:
		c.lastErr = cmp.Or(c.lastErr, errHolderAwaited)
	case c.state == claimAwaitingControl:
		c.lastErr = cmp.Or(m.health.Control.Err, c.lastErr, errControlUnread)
	case c.state == claimQueued: // takes precedence over an earlier Early verdict
		c.lastErr = cmp.Or(c.lastErr, errClaimQueueFull)
	case c.early:
		reason = SkipEarly
	case c.lastErr == nil: // never sent before a newer slot became due
		reason = SkipSuperseded
	}
	m.skipClaim(c, reason, 0)
	if c.manual == nil && reason != SkipSuperseded {
		m.recheckSlot(c.job)
	}
	m.endUnresolvedClaim(now, c)
}

// endUnresolvedClaim ends a claim that has no verdict. A claim that may have been granted becomes a
// standby, because otherwise no instance would handle the run until its lease expires.
func (m *machine) endUnresolvedClaim(now instant, c *claim) {
	if c.maybeGranted && m.hasLeases() && !c.job.removed() {
		m.watchUnknownClaim(now, c)
		return
	}
	m.endRun(c)
}

func (m *machine) skipClaim(c *claim, reason SkipReason, by time.Duration) {
	m.emitSkipped(c, Skipped{Reason: reason, By: by, Err: c.lastErr})
}

// emitSkipped reports why c's slot is not run on this instance. It emits nothing for a claim
// created by a standby, whose slot has already run or been reported.
func (m *machine) emitSkipped(c *claim, s Skipped) {
	if c.maybeGranted {
		m.health.newestUnknownSlot = max(m.health.newestUnknownSlot, c.slot)
	}
	if c.manual != nil { // a manual run is no scheduled slot, so reply to the caller instead
		m.replyAll(c, triggerError(s))
		return
	}
	if c.fromStandby() {
		return
	}
	s.Job, s.Slot, s.Last = c.job.spec.Name, c.slot, c.slot
	m.emitEvent(s)
}

var (
	errClaimQueueFull  = errors.New("the store was busy with the claims of other slots")
	errHolderAwaited   = fmt.Errorf("%w: after an outage of the store, the claim could have closed a healthy run of an older slot", store.ErrNotApplied)
	errRunsUnknown     = fmt.Errorf("%w: the store has not listed the job's unfinished runs yet, and a new run could close one", store.ErrNotApplied)
	errSlotUnchecked   = errors.New("the store did not report in time whether the slot must still run")
	errBlockedByOwnRun = errors.New("the claim was blocked by this instance's run of an older slot, which the store did not release in time")
)
