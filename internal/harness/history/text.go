package history

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// String formats the call on one line: its times, process, request and answer.
func (o *Op) String() string {
	return fmt.Sprintf("[%8.2f .. %8.2f ms] %s %s -> %s", millis(o.Call), millis(o.Return), o.Process, o.Request(), o.Answer())
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Request formats the call's request.
func (o *Op) Request() string {
	switch {
	case o.Claim != nil:
		q := o.Claim
		return fmt.Sprintf("claim %s after %d by %s id %.8s lease %v %v",
			slotText(q.Slot), q.After, clip(q.Instance), q.ID, store.FormatDuration(q.Lease), q.Overlap)
	case o.Heartbeat != nil:
		q := o.Heartbeat
		return fmt.Sprintf("heartbeat %s token %d lease %v", slotText(q.Slot), q.Token, store.FormatDuration(q.Lease))
	case o.Finish != nil:
		return fmt.Sprintf("finish %s token %d %v", slotText(o.Finish.Slot), o.Finish.Token, o.Finish.Outcome)
	case o.Unfinished != nil:
		return "recall"
	}
	return fmt.Sprintf("history limit %d", o.History.Limit)
}

// slotText formats a slot as a time of day. It omits the date, because the slots of one history are
// close together.
func slotText(slot int64) string { return store.Time(slot).Format("15:04:05.000") }

// Answer formats the call's result.
func (o *Op) Answer() string {
	s := o.outcome()
	switch {
	case o.InFlight:
		s += " (in flight where the history was cut, so it may not have taken effect yet)"
	case o.Unheard:
		s += " (discarded by the caller)"
	}
	return s
}

func (o *Op) outcome() string {
	switch {
	case o.Class == Lost && o.Maybe == nil:
		return "no answer"
	case o.Class == Lost && len(o.Maybe) == 0:
		return "no answer, and no effect"
	case o.Class == Lost:
		return "no answer; it may have taken effect" + nowText(o.Maybe[0].At)
	case o.Class != Answered:
		return o.Class.String()
	case o.Claim != nil:
		return claimedText(o.Claimed) + nowText(o.Claimed.Now) + untilText(o.won(), o.Claimed.Now, o.Claimed.Left)
	case o.Heartbeat != nil:
		return unlessLost(o.Beaten.Renewed, "renewed") + nowText(o.Beaten.Now) +
			untilText(o.Beaten.Renewed, o.Beaten.Now, o.Heartbeat.Lease)
	case o.Finish != nil:
		return unlessLost(o.Finished.Recorded, "recorded") + nowText(o.Finished.Now)
	case o.Unfinished != nil:
		runs := mapSlice(o.Listed.Runs, func(r store.UnfinishedRun) string {
			return fmt.Sprintf("%s attempt %d of %s token %d left %v",
				slotText(r.Slot), r.Attempt, clip(r.Holder), r.Token, store.FormatDuration(r.Left))
		})
		return cmp.Or(strings.Join(runs, "; "), "nothing unfinished") + nowText(o.Listed.Now)
	}

	shown := mapSlice(o.Page.Attempts[:min(3, len(o.Page.Attempts))], func(a store.Attempt) string {
		return fmt.Sprintf("%s attempt %d of %s %v", slotText(a.Slot), a.Attempt, clip(a.Instance), a.Status)
	})
	if more := len(o.Page.Attempts) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return cmp.Or(strings.Join(shown, "; "), "no attempts") + nowText(o.Page.Now)
}

func claimedText(a store.ClaimAnswer) string {
	s := a.Verdict.String()
	switch a.Verdict {
	case store.VerdictWon:
		s += fmt.Sprintf(" attempt %d token %d left %v", a.Attempt, a.Token, store.FormatDuration(a.Left))
	case store.VerdictRunning:
		s += fmt.Sprintf(" attempt %d of %s left %v", a.Attempt, clip(a.Holder), store.FormatDuration(a.Left))
	case store.VerdictOverlap:
		s += fmt.Sprintf(" with %s of %s left %v", slotText(a.Slot), clip(a.Holder), store.FormatDuration(a.Left))
	case store.VerdictFinished:
		if a.Status != 0 {
			s += " as " + a.Status.String()
		}
	case store.VerdictSuperseded:
		s += " by " + slotText(a.Slot)
	case store.VerdictExhausted:
		s += fmt.Sprintf(" after %d", a.Attempt)
	case store.VerdictLate, store.VerdictEarly:
		s += fmt.Sprintf(" by %v", store.FormatDuration(a.By))
	}
	return s
}

// unlessLost returns word if the store accepted a heartbeat or finish, and otherwise "lost".
func unlessLost(ok bool, word string) string {
	if ok {
		return word
	}
	return "lost"
}

func nowText(now int64) string {
	if now == 0 {
		return ""
	}
	return " @ " + slotText(now)
}

// untilText formats the expiry time of the lease that a call granted or renewed.
func untilText(gave bool, now int64, lease time.Duration) string {
	if !gave || now == 0 || lease == 0 {
		return ""
	}

	layout := "05.000"
	if lease >= time.Minute {
		layout = "15:04:05"
	}
	return ", lease until " + store.Time(now+lease.Milliseconds()).Format(layout)
}

// clip shortens the name of an instance.
func clip(name string) string { return textutil.Clip(name, 24) }
