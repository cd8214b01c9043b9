package explorer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history/allowed"
)

// claimOnlyChecker verifies one job of a claim-only store, within the store's memory window. It
// does not use the model, which makes one choice where the protocol leaves several: the order of
// slots, the trimming of history, and the effect of a second finish. As in every checker, a method
// that verifies a response returns "" if the response is allowed, and otherwise what was expected.
type claimOnlyChecker struct {
	fenced, hasClock bool
	runs             map[int64]*takenRun // by slot
	lastToken        store.Token
	minHistorySize   int // of all claims; a store may trim a history that is longer
}

// takenRun is a granted slot.
type takenRun struct {
	claim store.ClaimRequest
	token store.Token
	// finishes holds the recorded finishes. The store may keep the status and the error of any of them.
	finishes []store.FinishRequest
}

func newClaimOnlyChecker(d store.Description) *claimOnlyChecker {
	return &claimOnlyChecker{
		fenced:         d.Fenced,
		hasClock:       d.Clock != store.ClockNone,
		runs:           map[int64]*takenRun{},
		minHistorySize: store.MaxHistory,
	}
}

// slots returns the granted slots, newest first.
func (c *claimOnlyChecker) slots() []int64 {
	slots := slices.Sorted(maps.Keys(c.runs))
	slices.Reverse(slots)
	return slots
}

func (c *claimOnlyChecker) newest() (int64, bool) {
	if len(c.runs) == 0 {
		return 0, false
	}
	return c.slots()[0], true
}

func (c *claimOnlyChecker) lastAttempt(int64) int { return 0 }

func (c *claimOnlyChecker) claim(q store.ClaimRequest, got store.ClaimAnswer) string {
	c.minHistorySize = min(c.minHistorySize, q.HistorySize)

	run := c.runs[q.Slot]
	newest, granted := c.newest()
	isUntimely := got.Verdict == store.VerdictLate || got.Verdict == store.VerdictEarly
	switch {
	case run != nil && run.claim.ID == q.ID && run.finishes == nil: // the winner repeats its claim
		if got.Verdict != store.VerdictWon || got.Attempt != 1 || got.Token != run.token {
			return fmt.Sprintf("won again, with attempt 1 and token %d", run.token)
		}
		return ""
	case got.Verdict == store.VerdictSuperseded && granted && q.Slot < newest:
		return "" // the store may grant slots only in order
	case run != nil:
		if got.Verdict != store.VerdictFinished || !isZeroOr(got.Status, run.statuses()...) {
			return fmt.Sprintf("finished, with no status or one of %v", run.statuses())
		}
		return ""
	case got.Verdict == store.VerdictFinished && q.After > 0:
		return "" // the store may refuse a takeover of a run that it does not know
	case got.Verdict == store.VerdictFinished && got.Status == 0 && c.isBelowTrimmable(q.Slot):
		return "" // below a trimmed run, the store cannot know which slots it granted
	case got.Verdict == store.VerdictEarly && c.hasClock && allowed.Near(q.Slot-got.Now, rules.MS(got.By)):
		return "" // the store may have a limit below MaxEarly
	case isUntimely && !c.hasClock:
		return "" // by a clock that no response reports
	}
	return c.claimFreeSlot(q, got)
}

// claimFreeSlot verifies the response to a claim of a slot that was never granted.
func (c *claimOnlyChecker) claimFreeSlot(q store.ClaimRequest, got store.ClaimAnswer) string {
	agrees := func(want, got store.ClaimAnswer) bool {
		return want.Verdict == got.Verdict && want.Attempt == got.Attempt && allowed.Near(rules.MS(want.By), rules.MS(got.By))
	}

	// The store may have read its clock a moment before or after Now. Now itself comes last, so
	// that a failure shows the response that is expected at Now.
	var want store.ClaimAnswer
	for _, now := range []int64{got.Now - allowed.Tolerance, got.Now + allowed.Tolerance, got.Now} {
		want = store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1}
		if refusal, refused := rules.Lateness(now, &q); refused && c.hasClock {
			want = refusal
		}
		if !agrees(want, got) {
			continue
		}

		if got.Verdict == store.VerdictWon {
			if c.fenced && got.Token <= c.lastToken {
				return fmt.Sprintf("a token above %d, because the store declares fencing", c.lastToken)
			}
			c.runs[q.Slot] = &takenRun{claim: q, token: got.Token}
			c.lastToken = got.Token
		}
		return ""
	}
	return describe(want) + markFields(want, got, agrees)
}

func (c *claimOnlyChecker) finish(q store.FinishRequest, got store.FinishAnswer) string {
	run := c.runs[q.Slot]
	hasToken := run != nil && q.Token == run.token
	isWinner := hasToken && (c.fenced || q.ID == run.claim.ID)

	switch {
	case got.Recorded && !isWinner:
		return "Recorded: false, because the request is not from the winner of the slot"
	case got.Recorded:
		run.finishes = append(run.finishes, q)
	case isWinner && run.finishes == nil && !c.mayBeTrimmed():
		return "Recorded: true, because the request is the winner's first finish"
	}
	return ""
}

// mayBeTrimmed reports whether the store may have dropped the record of a run, while it still
// remembers that the slot was granted.
func (c *claimOnlyChecker) mayBeTrimmed() bool { return len(c.runs) > c.minHistorySize }

// isBelowTrimmable reports whether slot is older than a run whose record the store may have dropped.
func (c *claimOnlyChecker) isBelowTrimmable(slot int64) bool {
	return c.mayBeTrimmed() && slot < c.slots()[c.minHistorySize]
}

func (c *claimOnlyChecker) history(got []store.Attempt) string {
	var want []store.Attempt
	for _, slot := range c.slots() {
		isListed := slices.ContainsFunc(got, func(a store.Attempt) bool { return a.Slot == slot })
		if isListed || !c.mayBeTrimmed() {
			want = append(want, c.runs[slot].attempt())
		}
	}

	agrees := func(want, got store.Attempt) bool { return c.runs[want.Slot].agrees(got) }
	if !slices.EqualFunc(want, got, agrees) {
		return contrast(want, got, agrees)
	}
	return ""
}

func (c *claimOnlyChecker) state(_ int64, got store.JobState) string {
	newest, granted := c.newest()
	if !granted {
		if got != (store.JobState{}) {
			return "no job, because none of its claims was granted" + butGot + describe(got)
		}
		return ""
	}

	run := c.runs[newest]
	agrees := func(want, got store.JobState) bool {
		slotAgrees := got.Granted && got.Newest == want.Newest && !got.Unfinished
		lastAgrees := got.Last == store.Attempt{} || run.agrees(got.Last)
		return slotAgrees && lastAgrees && isZeroOr(got.Schedule, want.Schedule)
	}

	want := store.JobState{Granted: true, Newest: newest, Last: run.attempt(), Schedule: run.claim.Schedule}
	if !agrees(want, got) {
		if got.Last == (store.Attempt{}) { // it is optional
			want.Last = got.Last
		}
		return mismatch(want, got, agrees)
	}
	return ""
}

// statuses returns the statuses that the run can have.
func (r *takenRun) statuses() (statuses []store.Status) {
	if r.finishes == nil {
		return []store.Status{store.StatusRunning}
	}
	for _, q := range r.finishes {
		statuses = append(statuses, q.Outcome.Status())
	}
	return statuses
}

// attempt returns the run's history entry after its first finish, without times.
func (r *takenRun) attempt() store.Attempt {
	q := r.claim
	a := store.Attempt{
		Slot:     q.Slot,
		Attempt:  1,
		Token:    r.token,
		Instance: q.Instance,
		Reason:   q.Reason,
		Status:   store.StatusRunning,
		ByHand:   q.ByHand,
	}

	if r.finishes != nil {
		a.Status = r.finishes[0].Outcome.Status()
		a.Error = store.CutError(r.finishes[0].Error)
	}
	return a
}

// agrees reports whether got can be the run's history entry. Times and ByHand are optional.
func (r *takenRun) agrees(got store.Attempt) bool {
	want := r.attempt()
	want.StartedAt = got.StartedAt
	want.EndedAt = got.EndedAt
	want.ByHand = want.ByHand && got.ByHand

	for _, q := range r.finishes {
		if got.Status == q.Outcome.Status() {
			want.Status = got.Status
		}
		if got.Error == store.CutError(q.Error) {
			want.Error = got.Error
		}
	}
	return want == got
}
