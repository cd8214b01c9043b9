package model

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Changes to a clone and to its original must not affect each other, although the two share
// immutable attempts.
func TestClone(t *testing.T) {
	for seed := range uint64(40) {
		walk := newRandomWalk(seed, NoFault)
		walk.run(30)
		for range 30 {
			key, clone := walk.job.Key(), walk.job.Clone()
			if !clone.Equal(walk.job) || clone.Key() != key || clone.Hash() != walk.job.Hash() {
				t.Fatalf("seed %d: a clone differs", seed)
			}

			other := *walk
			other.job = clone
			other.run(20)
			if walk.job.Key() != key {
				t.Fatalf("seed %d: a call on the clone changed the original", seed)
			}

			again, before := walk.job.Clone(), clone.Key()
			walk.step()
			if clone.Key() != before || again.Key() != key {
				t.Fatalf("seed %d: a call on the original changed the clone", seed)
			}
		}
	}
}

func TestEqualSeesEverything(t *testing.T) {
	job := func(change func(*store.ClaimRequest)) *Job {
		j := &Job{}
		req := request("j", time.UnixMilli(0), 1)
		change(&req)
		j.Claim(0, req)
		return j
	}

	same := job(func(*store.ClaimRequest) {})
	for name, change := range map[string]func(*store.ClaimRequest){
		"slot":         func(r *store.ClaimRequest) { r.Slot++ },
		"id":           func(r *store.ClaimRequest) { r.ID[3]++ },
		"instance":     func(r *store.ClaimRequest) { r.Instance = "x" },
		"reason":       func(r *store.ClaimRequest) { r.Reason = store.ReasonCatchUp },
		"lease":        func(r *store.ClaimRequest) { r.Lease += time.Millisecond },
		"overlap":      func(r *store.ClaimRequest) { r.Overlap = store.OverlapAllow },
		"max attempts": func(r *store.ClaimRequest) { r.MaxAttempts++ },
		"history size": func(r *store.ClaimRequest) { r.HistorySize++ },
		"fingerprint":  func(r *store.ClaimRequest) { r.Fingerprint = "x" },
		"not granted":  func(r *store.ClaimRequest) { r.Slot = -int64(time.Hour) },
	} {
		if other := job(change); other.Equal(same) || other.Key() == same.Key() {
			t.Errorf("a difference in %s was not detected", name)
		}
	}

	if other := job(func(r *store.ClaimRequest) { r.Lease += time.Microsecond }); !other.Equal(same) {
		t.Error("a fraction of a millisecond is not dropped")
	}
}

func TestForgetPastLeases(t *testing.T) {
	// interrupted returns a job whose first run was last renewed at the given time, and then closed.
	interrupted := func(renewedAt int64) *Job {
		j := &Job{}
		first := request("j", time.UnixMilli(0), 1)
		won, _ := j.Claim(0, first)
		j.Heartbeat(renewedAt, store.HeartbeatRequest{Slot: first.Slot, Token: won.Token, Lease: first.Lease})
		j.Claim(60_000, request("j", time.UnixMilli(60_000), 2))
		return j
	}

	early, late := interrupted(1000), interrupted(2000)
	if early.Equal(late) {
		t.Fatal("the jobs are equal before their leases are forgotten")
	}

	clone := early.Clone()
	early.ForgetPastLeases()
	late.ForgetPastLeases()
	if !early.Equal(late) {
		t.Error("the jobs differ after their leases are forgotten")
	}
	if !clone.Equal(interrupted(1000)) {
		t.Error("a clone forgot its lease too")
	}
}

func TestJobString(t *testing.T) {
	j := &Job{}
	if got := j.String(); got != "nothing granted yet" {
		t.Errorf("an empty job: %s", got)
	}

	for n := range 3 {
		req := request("j", time.UnixMilli(int64(n)*1000), n)
		req.Overlap = store.OverlapAllow
		j.Claim(req.Slot, req)
	}
	j.Finish(2500, store.FinishRequest{Slot: 0, Token: 1, Outcome: store.OutcomeFailed})
	j.Finish(2500, store.FinishRequest{Slot: 1000, Token: 1000, Outcome: store.OutcomeReleased})

	want := "newest 2000, token 2000; 1000: attempt 1 of i1 handed over; 2000: attempt 1 of i2 until 32000; 0: attempt 1 failed"
	if got := j.String(); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// ClaimSeen grants the token that it is given if that is high enough, and
// otherwise the smallest token that the rules allow.
func TestClaimSeen(t *testing.T) {
	claimFor := func(slot int64) store.ClaimRequest {
		return store.ClaimRequest{
			Job: "j", Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: time.Second,
			MaxEarly: time.Hour, MaxLate: time.Hour, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 10,
		}
	}

	var j Job
	for i, want := range []struct{ seen, token store.Token }{{5000, 5000}, {0, 5001}, {4000, 5002}, {6000, 6000}} {
		a, err := j.ClaimSeen(1000, claimFor(int64(i)), want.seen)
		if err != nil || a.Verdict != store.VerdictWon || a.Token != want.token {
			t.Errorf("claim %d with token %d seen: %+v, error %v; want it won with token %d", i, want.seen, a, err, want.token)
		}
	}
}
