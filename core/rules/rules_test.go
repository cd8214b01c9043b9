package rules

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// These tables test individual cases of the rules. The scripts and the randomized test of package
// model cover the rules in full.

const (
	slot1 = int64(1_000_000)
	slot2 = slot1 + 60_000
	slot3 = slot2 + 60_000
)

var id1, id2 = store.ClaimID{1}, store.ClaimID{2}

// heldToken is the token of every attempt that held returns.
const heldToken = 77

// held returns an open attempt with OverlapSkip and a lease of 30 s.
func held(slot, leaseEnd int64, change ...func(*Attempt)) *Attempt {
	a := &Attempt{
		Entry: Entry{Slot: slot, Attempt: 1, Token: heldToken, Instance: "holder", Reason: store.ReasonScheduled, Status: store.StatusRunning, StartedAt: slot},
		Claim: id1, Overlap: store.OverlapSkip, Lease: 30_000, LeaseEnd: leaseEnd, Max: 3, Counted: 1, Unfinished: true,
	}
	for _, f := range change {
		f(a)
	}
	return a
}

func released(a *Attempt) {
	a.Status = store.StatusInterrupted
	a.HandedOver = true
	a.Counted = a.Counted - 1
}

func allowing(a *Attempt) { a.Overlap = store.OverlapAllow }

// jobAt is a job together with a reading of the store's clock.
type jobAt struct {
	Job
	now int64
}

// jobState returns a job at the time now, with its newest granted slot and its unfinished runs.
func jobState(now, newest int64, runs ...*Attempt) *jobAt {
	return &jobAt{Job{Granted: true, Newest: newest, LastToken: heldToken, HistorySize: 100, Fingerprint: "f0", Runs: runs}, now}
}

func claimFor(slot int64, change ...func(*store.ClaimRequest)) *store.ClaimRequest {
	q := &store.ClaimRequest{
		Job: "j", Slot: slot, ID: id2, Instance: "asker", Reason: store.ReasonScheduled, Lease: 20 * time.Second,
		MaxEarly: 10 * time.Second, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100, Fingerprint: "f1",
	}
	for _, f := range change {
		f(q)
	}
	return q
}

func after(n int) func(*store.ClaimRequest) { return func(q *store.ClaimRequest) { q.After = n } }

// The number in the name of a case is that of the rule in claim.go that decides it.
func TestClaim(t *testing.T) {
	ended := held(slot2, 0, func(a *Attempt) { a.Unfinished, a.Status = false, store.StatusFailed })
	allowOverlap := func(q *store.ClaimRequest) { q.Overlap = store.OverlapAllow }
	lastAllowed := func(a *Attempt) {
		a.Attempt = 2
		a.Counted = 1
		a.Max = 1
	}

	tests := []struct {
		name  string
		state *jobAt
		ended *Attempt
		req   *store.ClaimRequest
		want  store.ClaimAnswer // Fingerprint "f0" and Now are filled in
	}{
		{"first of a run", jobState(slot2, slot1), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: store.Token(slot2), Left: 20 * time.Second}},
		{"token rises though the clock went back",
			&jobAt{Job{Granted: true, Newest: slot1, LastToken: 5e12, HistorySize: 100, Fingerprint: "f0"}, slot2}, nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: 5e12 + 1, Left: 20 * time.Second}},
		{"1: duplicate claim", jobState(slot2+10_000, slot2, held(slot2, slot2+30_000)), nil,
			claimFor(slot2, func(q *store.ClaimRequest) { q.ID, q.Instance = id1, "holder" }),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: heldToken, Left: 20 * time.Second}},
		{"1: duplicate claim, lease over", jobState(slot2+40_000, slot2, held(slot2, slot2+30_000)), nil,
			claimFor(slot2, func(q *store.ClaimRequest) { q.ID, q.Instance = id1, "holder" }),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: heldToken}},
		{"2: ended", jobState(slot2, slot2), ended, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictFinished, Status: store.StatusFailed}},
		{"2: ended, record gone", jobState(slot2, slot2), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictFinished}},
		{"3: held", jobState(slot2+29_999, slot2, held(slot2, slot2+30_000)), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: "holder", Left: time.Millisecond}},
		{"3 before 4: held, though a newer one was granted", jobState(slot1, slot2, held(slot1, slot1+1)), nil, claimFor(slot1),
			store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: "holder", Left: time.Millisecond}},
		{"3: the clock went back", jobState(slot2, slot2, held(slot2, slot2+3_600_000)), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: "holder", Left: 30 * time.Second}},
		{"4: never granted, a newer one was", jobState(slot2, slot2), nil, claimFor(slot1),
			store.ClaimAnswer{Verdict: store.VerdictSuperseded, Slot: slot2}},
		{"4: unfinished, a newer one was granted", jobState(slot2, slot2, held(slot1, slot1)), nil, claimFor(slot1),
			store.ClaimAnswer{Verdict: store.VerdictSuperseded, Slot: slot2}},
		{"5: at the last moment", jobState(slot2+70_000, slot1), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: store.Token(slot2 + 70_000), Left: 20 * time.Second}},
		{"5: late", jobState(slot2+70_001, slot1), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictLate, By: 70_001 * time.Millisecond}},
		{"5: early", jobState(slot2-10_001, slot1), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictEarly, By: 10_001 * time.Millisecond}},
		{"5: does not apply to a second attempt", jobState(slot2+9_000_000, slot2, held(slot2, slot2+30_000)), nil, claimFor(slot2, after(1)),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 2, Token: store.Token(slot2 + 9_000_000), Left: 20 * time.Second}},
		{"6: another slot is held", jobState(slot2, slot1, held(slot1, slot2+1)), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: slot1, Holder: "holder", Left: time.Millisecond}},
		{"6: the holder has OverlapSkip", jobState(slot2, slot1, held(slot1, slot2+1)), nil, claimFor(slot2, allowOverlap),
			store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: slot1, Holder: "holder", Left: time.Millisecond}},
		{"6: the claim has OverlapSkip", jobState(slot2, slot1, held(slot1, slot2+1, allowing)), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: slot1, Holder: "holder", Left: time.Millisecond}},
		{"6: both allow", jobState(slot2, slot1, held(slot1, slot2+1, allowing)), nil, claimFor(slot2, allowOverlap),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: store.Token(slot2), Left: 20 * time.Second}},
		{"7: a late copy of the first claim", jobState(slot2, slot2, held(slot2, slot2, released)), nil, claimFor(slot2),
			store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: "holder"}},
		{"7: After names an attempt that does not exist", jobState(slot2, slot1), nil, claimFor(slot2, after(1)),
			store.ClaimAnswer{Verdict: store.VerdictRunning}},
		{"7: exhausted", jobState(slot2+30_000, slot2, held(slot2, slot2+30_000, lastAllowed)), nil, claimFor(slot2, after(2)),
			store.ClaimAnswer{Verdict: store.VerdictExhausted, Attempt: 1}},
		{"8: handed over", jobState(slot2, slot2, held(slot2, slot2+30_000, released)), nil, claimFor(slot2, after(1)),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 2, Token: store.Token(slot2), Left: 20 * time.Second}},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got, err := test.state.Claim(test.state.now, test.req, test.ended)
			test.want.Fingerprint = "f0"
			test.want.Now = test.state.now
			if err != nil || got != test.want {
				t.Errorf("\n got %+v, %v\nwant %+v", got, err, test.want)
			}
		})
	}
}

func TestGrantClosesOlderRuns(t *testing.T) {
	old := held(slot1, slot1)
	dead := held(slot2, slot2, released)
	last := held(slot3, slot3)
	job := jobState(slot3, slot3, old, dead, last)
	job.HistorySize = 1

	q := claimFor(slot3, after(1))
	q.HistorySize = 1
	if a, err := job.Claim(job.now, q, nil); err != nil || a.Verdict != store.VerdictWon {
		t.Fatalf("Claim = %+v, %v; want a grant", a, err)
	}

	if old.EndedAt != slot3 {
		t.Errorf("older open run: EndedAt = %d, want %d", old.EndedAt, slot3)
	}
	if old.Unfinished || old.Status != store.StatusInterrupted || old.HandedOver {
		t.Errorf("older open run: %+v; want it closed as interrupted", old)
	}
	if dead.Unfinished || !dead.HandedOver || dead.EndedAt != 0 {
		t.Errorf("older handed-over run: %+v; want it closed, and its attempt as it was", dead)
	}
	if last.Unfinished || last.Status != store.StatusInterrupted {
		t.Errorf("previous attempt: %+v; want it interrupted", last)
	}

	n := job.New[0]
	if n.Counted != 2 || n.Attempt != 2 {
		t.Errorf("new attempt: Counted = %d, Attempt = %d; want 2 and 2", n.Counted, n.Attempt)
	}
	if n.LeaseEnd != slot3+20_000 {
		t.Errorf("new attempt: LeaseEnd = %d, want %d", n.LeaseEnd, slot3+20_000)
	}
	if job.Trim != 1 || job.Ended != 1 || len(job.Updated) != 3 {
		t.Errorf("trim %d, ended %d, updated %d; want 1, 1, 3", job.Trim, job.Ended, len(job.Updated))
	}
}

func TestClaimRefusesUsedIDs(t *testing.T) {
	tests := map[string]*store.ClaimRequest{
		"another slot":     claimFor(slot2, func(q *store.ClaimRequest) { q.ID, q.Instance = id1, "holder" }),
		"another instance": claimFor(slot1, func(q *store.ClaimRequest) { q.ID = id1 }),
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			job := jobState(slot2, slot1, held(slot1, slot2+3_600_000)) // a valid call would shorten this lease
			_, err := job.Claim(job.now, test, nil)
			var invalid *store.InvalidError
			if !errors.As(err, &invalid) || invalid.Field != "claim id" {
				t.Errorf("got %v; want an invalid claim id", err)
			}
			if !reflect.DeepEqual(job.Changes, Changes{}) {
				t.Errorf("an invalid claim changed something: %+v", job)
			}
		})
	}
}

func TestHeartbeat(t *testing.T) {
	beat := func(token store.Token, lease time.Duration) *store.HeartbeatRequest {
		return &store.HeartbeatRequest{Job: "j", Slot: slot1, Token: token, Lease: lease}
	}
	tests := []struct {
		name    string
		run     *Attempt
		req     *store.HeartbeatRequest
		renewed bool
		end     int64
	}{
		{"renews", held(slot1, slot1+1_000), beat(heldToken, time.Minute), true, slot1 + 60_000},
		{"renews a lease that is over", held(slot1, slot1-5_000), beat(heldToken, time.Second), true, slot1 + 1_000},
		{"never shortens", held(slot1, slot1+20_000), beat(heldToken, time.Second), true, slot1 + 20_000},
		{"another token", held(slot1, slot1+1_000), beat(heldToken-1, time.Minute), false, slot1 + 1_000},
		{"handed over", held(slot1, slot1+1_000, released), beat(heldToken, time.Minute), false, slot1 + 1_000},
		{"cuts first", held(slot1, slot1+3_600_000), beat(heldToken, time.Second), true, slot1 + 30_000},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			a := jobState(slot1, slot1, test.run).Heartbeat(slot1, test.req)
			if a.Renewed != test.renewed || test.run.LeaseEnd != test.end {
				t.Errorf("got %+v, lease end %d; want renewed %v, lease end %d", a, test.run.LeaseEnd, test.renewed, test.end)
			}
			if left := test.run.LeaseEnd - slot1; test.run.Lease < left {
				t.Errorf("lease length %d is shorter than the %d left, so the next call would shorten the lease", test.run.Lease, left)
			}
		})
	}
}

func TestFinish(t *testing.T) {
	const wasHandedOver, notHandedOver = true, false
	closed := func(status store.Status, handedOver bool) *Attempt {
		return held(slot1, slot1, func(a *Attempt) {
			a.Status = status
			a.HandedOver = handedOver
			a.Unfinished = false
		})
	}
	tests := []struct {
		name    string
		run     *Attempt
		outcome store.Outcome
		want    bool
	}{
		{"success", held(slot1, slot1), store.OutcomeSuccess, true},
		{"repeated", closed(store.StatusSuccess, notHandedOver), store.OutcomeSuccess, true},
		{"repeated otherwise", closed(store.StatusSuccess, notHandedOver), store.OutcomeFailed, false},
		{"taken over", closed(store.StatusInterrupted, notHandedOver), store.OutcomeSuccess, false},
		{"taken over, released", closed(store.StatusInterrupted, notHandedOver), store.OutcomeReleased, false},
		{"released twice", closed(store.StatusInterrupted, wasHandedOver), store.OutcomeReleased, true},
		{"released, then interrupted", closed(store.StatusInterrupted, wasHandedOver), store.OutcomeInterrupted, false},
		{"no record", nil, store.OutcomeSuccess, false},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			job := jobState(slot1, slot1)
			if test.run != nil && test.run.Unfinished {
				job.Runs = []*Attempt{test.run}
			}
			a := job.Finish(job.now, &store.FinishRequest{Slot: slot1, Token: heldToken, Outcome: test.outcome}, test.run)
			if a.Recorded != test.want {
				t.Errorf("recorded %v; want %v", a.Recorded, test.want)
			}
		})
	}
}

func TestFinishReleased(t *testing.T) {
	a := held(slot1, slot1+30_000)
	job := jobState(slot1, slot1, a)
	job.Finish(job.now, &store.FinishRequest{Slot: slot1, Token: heldToken, Outcome: store.OutcomeReleased, Error: "stopping"}, a)

	if !a.Unfinished || !a.HandedOver {
		t.Errorf("Unfinished = %t, HandedOver = %t; want both", a.Unfinished, a.HandedOver)
	}
	if a.Counted != 0 {
		t.Errorf("Counted = %d, want 0", a.Counted)
	}
	if a.Status != store.StatusInterrupted {
		t.Errorf("Status = %v, want interrupted", a.Status)
	}
	if a.Error != "stopping" {
		t.Errorf("Error = %q, want stopping", a.Error)
	}
	if a.Live(slot1) {
		t.Errorf("the released attempt is still live: %+v", a)
	}
	if len(job.Runs) != 1 || job.Ended != 0 {
		t.Errorf("a released run ended: %+v", job)
	}
}

func TestAttemptCheck(t *testing.T) {
	good := []*Attempt{held(1, 1), held(1, 1, released), held(1, 1, released, func(a *Attempt) { a.Unfinished = false })}
	for _, a := range good {
		if err := a.Check(); err != nil {
			t.Errorf("Check of %+v: %v, want no error", a, err)
		}
	}

	bad := map[string]func(*Attempt){
		"running and finished":     func(a *Attempt) { a.Unfinished = false },
		"running and handed over":  func(a *Attempt) { a.HandedOver = true },
		"unfinished and succeeded": func(a *Attempt) { a.Status = store.StatusSuccess },
		"attempt 0":                func(a *Attempt) { a.Attempt = 0 },
		"no lease":                 func(a *Attempt) { a.Lease = 0 },
	}
	for name, f := range bad {
		if held(1, 1, f).Check() == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestRecordReportsExpiry(t *testing.T) {
	for name, c := range map[string]struct {
		status        store.Status
		endedAt, want int64
	}{
		"running":                  {store.StatusRunning, 0, 0},
		"ended within the lease":   {store.StatusSuccess, 499, 0},
		"ended with the lease":     {store.StatusSuccess, 500, 0},
		"finished after the lease": {store.StatusSuccess, 501, 500},
		"taken over":               {store.StatusInterrupted, 900, 500},
	} {
		a := &Attempt{Entry: Entry{Status: c.status, EndedAt: c.endedAt}, LeaseEnd: 500}
		if got := a.Record().ExpiredAt; got != c.want {
			t.Errorf("%s: ExpiredAt = %d, want %d", name, got, c.want)
		}

		job := Job{Granted: true}
		if got := job.State(a, 1000).Last.ExpiredAt; got != c.want {
			t.Errorf("%s: Last.ExpiredAt = %d, want %d", name, got, c.want)
		}
	}
}
