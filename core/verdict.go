package core

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// refused handles every verdict but Won. Losing is no error.
func (m *machine) refused(now instant, c *claim, ans store.ClaimAnswer) {
	j := c.job
	switch ans.Verdict {
	case store.VerdictRunning:
		j.noteGranted(c.slot)
		left := ans.Left
		if c.reason == store.ReasonTakeover && ans.Attempt == c.after {
			// The store thinks that the lease is not quite over; not in a tight
			// loop. One that named the wrong attempt is asked again at once.
			left = max(left, j.spec.Timing.Heartbeat/20)
		}
		m.standBy(now, c, ans.Attempt, ans.Holder, left)
	case store.VerdictOverlap:
		goesOn := !m.stopping && !j.removed() && !c.given
		if goesOn && m.isUs(ans.Holder) && ans.Slot < c.slot && givenUp(j.find(ans.Slot)) {
			m.watch(now, j, ans.Slot, 0, ans.Holder, ans.Left)
			c.tries, c.lastErr = 0, errInTheWay
			m.retry(now, c)
			return
		}
		reason := SkipOverlap
		if ans.Paused {
			reason = SkipPaused
			// Somebody may end the pause sooner, and nobody tells.
			c.rests, ans.Left = now.mono+int64(min(ans.Left, j.spec.Timing.Lease)), 0
		} else {
			m.replyAll(c, inTheWay(&ans))
		}
		m.tellSkip(c, Skipped{Reason: reason, Holder: ans.Holder})
		if c.reason == store.ReasonTakeover {
			m.standBy(now, c, c.after, c.holder, ans.Left)
		} else {
			m.end(c)
		}
		if !ans.Paused {
			m.watch(now, j, ans.Slot, 0, ans.Holder, ans.Left)
		}
	case store.VerdictFinished:
		j.noteGranted(c.slot)
		m.replyAll(c, nil) // a click before this one had its run
		m.end(c)
	case store.VerdictSuperseded:
		j.noteGranted(ans.Slot)
		m.tellSkip(c, Skipped{Reason: SkipSuperseded})
		m.end(c)
	case store.VerdictExhausted:
		m.tell(Skipped{Job: j.spec.Name, Slot: c.slot, Last: c.slot, Reason: SkipExhausted})
		m.end(c)
	case store.VerdictLate:
		m.tellSkip(c, Skipped{Reason: SkipLate, By: ans.By})
		m.end(c)
	case store.VerdictEarly:
		m.tooEarly(now, c, ans.By)
	default:
		// A verdict of a newer protocol: not a grant, and not to be asked again.
		c.lastErr = errors.New("the store answered a verdict that this version does not know: " + ans.Verdict.String())
		m.claimRefused(now, c)
	}
}

// givenUp reports whether a run that was granted to this instance is over here, and the store
// is told so or will be: its handler is back, or its slot was reported as skipped.
func givenUp(p part) bool {
	switch p := p.(type) {
	case *claim:
		return p.told
	case *standby:
		return p.wish != nil
	case *attempt:
		return p.phase == finishing
	}
	return false
}

// claimRefused ends a claim that the store does not take, or answers with nonsense.
func (m *machine) claimRefused(now instant, c *claim) {
	if c.watched { // no skip tells of it
		m.tellRefused(c.job, "claim", c.lastErr)
	}
	if c.unknown { // one before it may have been granted
		m.giveUp(now, c)
		return
	}
	m.skip(c, SkipRefused, 0)
	m.end(c)
}

// tooEarly asks again when the store's clock reaches the slot, within this
// instance's own max late: newer slots that fall due meanwhile are as early. It
// waits a jitter again, or the one with the fast clock would win every slot.
func (m *machine) tooEarly(now instant, c *claim, by time.Duration) {
	by = max(by, 100*time.Millisecond) // never in a tight loop; it is at least half a second
	latest := c.slot + c.job.spec.Timing.MaxLate.Milliseconds()
	if tooFar := now.ms()+by.Milliseconds() > latest; tooFar || m.stopping || c.job.removed() || c.hand != nil {
		if tooFar {
			c.lastErr = clockError(-by - late(now.ms(), c.slot))
		}
		m.skip(c, SkipEarly, by)
		m.end(c)
		return
	}
	c.early, c.until = true, latest+1
	jitter := time.Duration(m.jitter(c.job, c.slot))
	m.retryIn(now, c, min(by+jitter, late(latest, now.ms())))
}

// noteFingerprint compares this instance's schedule with that of the instance
// that claimed before it. Before a grant of ours that one may have ended: the schedule was
// changed, and this is the new version.
func (m *machine) noteFingerprint(j *job, theirs string) {
	if !j.won || theirs == "" || j.past != nil && theirs == j.past.warned {
		return
	}
	if ours := j.fingerprint(); theirs != ours {
		j.remember().warned = theirs
		m.tell(ScheduleMismatch{Job: j.spec.Name, Ours: ours, Theirs: theirs})
	}
}
