package explorer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history/allowed"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// leaseChecker verifies one job of a lease store against the model, at the Now of each response. As
// in every checker, a method that verifies a response returns "" if the response is allowed, and
// otherwise what was expected.
type leaseChecker struct {
	// states holds every state that the job can have. There are several if a lease ended in the same
	// millisecond as a claim. Their history is never trimmed.
	states []*model.Job
	// trimmable holds the slots of the runs that the store may have trimmed. It need not have,
	// because a store may ignore the history size of a refused claim, and may trim in a later step.
	trimmable map[int64]bool
	// historySize is the smallest history size of the last granted claim and the claims after it.
	historySize int
	// storesByHand is false for a store without pauses, which need not store the flag.
	storesByHand bool
	granted      map[store.Token]store.ClaimRequest
	renewals     map[store.Token][]time.Duration
	lastToken    store.Token
}

func newLeaseChecker(storesByHand bool) *leaseChecker {
	return &leaseChecker{
		states:       []*model.Job{new(model.Job)},
		storesByHand: storesByHand,
		trimmable:    map[int64]bool{},
		granted:      map[store.Token]store.ClaimRequest{},
		renewals:     map[store.Token][]time.Duration{},
	}
}

// advance replaces each state by the states that step returns for a copy of it. If there are none,
// it changes nothing and returns false.
func (l *leaseChecker) advance(step func(*model.Job) []*model.Job) bool {
	var next []*model.Job
	for _, before := range l.states {
		for _, after := range step(before.Clone()) {
			if !slices.ContainsFunc(next, after.Equal) {
				next = append(next, after)
			}
		}
	}

	if next != nil {
		l.states = next
	}
	return next != nil
}

// keep is like advance, for a step that modifies its state and reports whether the response agrees.
func (l *leaseChecker) keep(agrees func(*model.Job) bool) bool {
	return l.advance(func(j *model.Job) []*model.Job {
		if agrees(j) {
			return []*model.Job{j}
		}
		return nil
	})
}

// example returns a copy of one possible state.
func (l *leaseChecker) example() *model.Job { return l.states[0].Clone() }

func (l *leaseChecker) runs(now int64) []store.UnfinishedRun { return l.example().Unfinished(now) }

func (l *leaseChecker) newest() (int64, bool) { return l.states[0].Newest() }

func (l *leaseChecker) lastAttempt(slot int64) (last int) {
	for _, q := range l.granted {
		if q.Slot == slot {
			last = max(last, q.After+1)
		}
	}
	return last
}

func (l *leaseChecker) claim(q store.ClaimRequest, got store.ClaimAnswer) string {
	untrimmed := q
	untrimmed.HistorySize = store.MaxHistory

	// A store that has trimmed the run responds "superseded" where the untrimmed model responds "finished".
	newest, _ := l.newest()
	if l.trimmable[q.Slot] && got.Verdict == store.VerdictSuperseded && got.Slot == newest {
		got = store.ClaimAnswer{Verdict: store.VerdictFinished, Now: got.Now}
	}

	step := func(j *model.Job) []*model.Job { return withDistinctRuns(got.Now, allowed.Claim(j, untrimmed, got)) }
	if !l.advance(step) {
		want, _ := l.example().Claim(got.Now, untrimmed)
		return describe(want) + markFields(want, got, func(_, got store.ClaimAnswer) bool {
			return len(allowed.Claim(l.example(), untrimmed, got)) > 0
		})
	}

	if got.Verdict == store.VerdictWon && got.Token > l.lastToken {
		l.granted[got.Token] = q
		l.lastToken = got.Token
		l.historySize = q.HistorySize
	}
	l.historySize = min(l.historySize, q.HistorySize)
	l.markTrimmable(got.Now)
	return ""
}

// markTrimmable marks the ended runs that exceed the history size.
func (l *leaseChecker) markTrimmable(now int64) {
	var ended []int64 // newest first
	unfinished := l.runs(now)
	for _, a := range attemptsOf(l.states[0]) {
		isSameRun := func(u store.UnfinishedRun) bool { return u.Slot == a.Slot }
		if a.Attempt == 1 && !slices.ContainsFunc(unfinished, isSameRun) {
			ended = append(ended, a.Slot)
		}
	}

	for _, slot := range ended[min(len(ended), l.historySize):] {
		l.trimmable[slot] = true
	}
}

// withDistinctRuns drops the results of a claim that differ from the first only in the last
// millisecond of a lease. Each such claim would otherwise double the number of states.
func withDistinctRuns(now int64, jobs []*model.Job) []*model.Job {
	return slices.CompactFunc(jobs, func(a, b *model.Job) bool {
		return slices.EqualFunc(a.Clone().Unfinished(now), b.Clone().Unfinished(now), allowed.Run)
	})
}

func (l *leaseChecker) heartbeat(q store.HeartbeatRequest, got store.HeartbeatAnswer) string {
	agrees := func(j *model.Job) bool { return j.Heartbeat(got.Now, q).Renewed == got.Renewed }
	if !l.keep(agrees) {
		return fmt.Sprintf("Renewed: %t", !got.Renewed)
	}

	l.renewals[q.Token] = append(l.renewals[q.Token], q.Lease)
	return ""
}

func (l *leaseChecker) finish(q store.FinishRequest, got store.FinishAnswer) string {
	mayBeLost := l.trimmable[q.Slot] && !got.Recorded
	agrees := func(j *model.Job) bool { return j.Finish(got.Now, q).Recorded == got.Recorded || mayBeLost }
	if !l.keep(agrees) {
		return fmt.Sprintf("Recorded: %t", !got.Recorded)
	}

	l.markTrimmable(got.Now)
	return ""
}

func (l *leaseChecker) pause(q store.PauseRequest, got store.PauseAnswer) string {
	agrees := func(j *model.Job) bool { return pauseAgrees(got.Now, j.Pause(got.Now, q).Pause, got.Pause) }
	if !l.keep(agrees) {
		return mismatch(l.example().Pause(got.Now, q), got, func(want, got store.PauseAnswer) bool {
			return pauseAgrees(got.Now, want.Pause, got.Pause)
		})
	}
	return ""
}

// pauseAgrees compares two pauses. The texts of a pause that was ended explicitly are up to the store.
func pauseAgrees(now int64, want, got store.Pause) bool {
	if !allowed.Near(want.From, got.From) || !allowed.Near(want.Until, got.Until) {
		return false
	}
	if want.By == "" {
		return !got.Stands(now + allowed.Tolerance)
	}
	return want.Until == got.Until && want.By == got.By && want.Why == got.Why
}

func (l *leaseChecker) keepReason(now, before int64) store.KeepReason {
	s := l.example().State(now)
	j := rules.Job{
		Granted:   s.Granted,
		Newest:    s.Newest,
		LastToken: l.lastToken,
		Pause:     s.Pause,
		Runs:      make([]*rules.Attempt, len(l.runs(now))),
	}
	return j.Keep(now, before)
}

// unfinished verifies the job's part of a recall. took is the duration of the call, during which a
// store may read its clock again for each job.
func (l *leaseChecker) unfinished(now int64, took time.Duration, got []store.UnfinishedRun) string {
	agrees := func(want, got store.UnfinishedRun) bool {
		if want.Open { // forgive a difference of up to took
			got.Left += min(max(want.Left-got.Left, -took), took)
		}
		if want.ByHand && !l.storesByHand {
			got.ByHand = true
		}
		return allowed.Run(want, got)
	}

	jobAgrees := func(j *model.Job) bool { return slices.EqualFunc(j.Clone().Unfinished(now), got, agrees) }
	if !l.keep(jobAgrees) {
		return contrast(l.runs(now), got, agrees)
	}
	return ""
}

func (l *leaseChecker) attemptAgrees(want, got store.Attempt) bool {
	if want.ByHand && !l.storesByHand {
		got.ByHand = true
	}

	// The expiry is optional. A store with a finer clock may see a lease expire just before the end.
	expiryAgrees := got.ExpiredAt == 0 || allowed.Near(cmp.Or(want.ExpiredAt, want.EndedAt), got.ExpiredAt)
	return expiryAgrees && allowed.Attempt(want, got)
}

func attemptsOf(j *model.Job) []store.Attempt {
	page, _ := j.History(0, store.HistoryRequest{Limit: store.MaxHistory}) // only a page token can be invalid
	return page.Attempts
}

func (l *leaseChecker) history(got []store.Attempt) string {
	kept := func(j *model.Job) []store.Attempt {
		return slices.DeleteFunc(attemptsOf(j), func(want store.Attempt) bool {
			isSameRun := func(a store.Attempt) bool { return a.Slot == want.Slot }
			return l.trimmable[want.Slot] && !slices.ContainsFunc(got, isSameRun)
		})
	}

	jobAgrees := func(j *model.Job) bool { return slices.EqualFunc(kept(j), got, l.attemptAgrees) }
	if !l.keep(jobAgrees) {
		return contrast(kept(l.states[0]), got, l.attemptAgrees)
	}
	return ""
}

func (l *leaseChecker) state(now int64, got store.JobState) string {
	agrees := func(want, got store.JobState) bool { return l.stateAgrees(now, want, got) }
	jobAgrees := func(j *model.Job) bool { return agrees(j.Clone().State(now), got) }
	if l.keep(jobAgrees) {
		return ""
	}

	// Copy the fields that the caller verifies, so that they do not appear as differences.
	want := l.example().State(now)
	want.Job = got.Job
	want.Fingerprint = got.Fingerprint
	want.HistorySize = got.HistorySize
	return mismatch(want, got, agrees)
}

// stateAgrees reports whether got is acceptable where the model has the state want.
func (l *leaseChecker) stateAgrees(now int64, want, got store.JobState) bool {
	existenceAgrees := (want == store.JobState{}) == (got == store.JobState{})
	runsAgree := want.Granted == got.Granted && want.Newest == got.Newest && want.Unfinished == got.Unfinished
	if !existenceAgrees || !runsAgree {
		return false
	}
	if !l.attemptAgrees(want.Last, got.Last) || !pauseAgrees(now, want.Pause, got.Pause) {
		return false
	}

	// The remaining fields are optional.
	claim := l.granted[want.Last.Token]
	leases := append([]time.Duration{want.Lease, claim.Lease}, l.renewals[want.Last.Token]...)
	endAgrees := got.End == 0 || allowed.Near(want.End, got.End)
	leaseAgrees := isZeroOr(got.Lease, leases...) || allowed.Near(rules.MS(want.Lease), rules.MS(got.Lease))
	settingsAgree := isZeroOr(got.Schedule, want.Schedule) &&
		isZeroOr(got.Overlap, want.Overlap) &&
		isZeroOr(got.MaxAttempts, want.MaxAttempts, claim.MaxAttempts)
	return endAgrees && leaseAgrees && settingsAgree
}
