package backendtest

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// Noon is an arbitrary slot, in Unix milliseconds.
const Noon = 1_790_000_000_000

// ClaimOf returns a claim that wins on an empty store whose clock is at the slot.
func ClaimOf(job string, slot int64) store.ClaimRequest {
	return store.ClaimRequest{
		Job: job, Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
		Lease: 30 * time.Second, MaxEarly: 10 * time.Second, MaxLate: time.Minute,
		Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
	}
}

// newClaim returns a claim of a new job, which wins however long the test takes.
func newClaim() store.ClaimRequest {
	q := ClaimOf(store.NewClaimID().String(), time.Now().UnixMilli())
	q.MaxLate = time.Hour
	q.MaxEarly = time.Hour
	return q
}

func heartbeatOf(q store.ClaimRequest, won store.ClaimAnswer) store.HeartbeatRequest {
	return store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease}
}

func finishOf(q store.ClaimRequest, won store.ClaimAnswer, o store.Outcome) store.FinishRequest {
	return store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: o, ID: q.ID}
}

// MustRenew sends a heartbeat, and stops the test unless the lease is renewed.
func MustRenew(t testing.TB, b store.Store, q store.HeartbeatRequest) store.HeartbeatAnswer {
	t.Helper()
	a, err := b.Heartbeat(t.Context(), q)
	if err != nil {
		testerr.Fatal(t, fmt.Errorf("heartbeat %q %d: %w", q.Job, q.Slot, err))
	}
	if !a.Renewed {
		t.Fatalf("heartbeat %q %d = %+v", q.Job, q.Slot, a)
	}
	return a
}

// MustClaim sends a claim, and stops the test unless the verdict is want.
func MustClaim(t testing.TB, b store.Store, q store.ClaimRequest, want store.Verdict) store.ClaimAnswer {
	t.Helper()
	a, err := b.Claim(t.Context(), q)
	if err != nil {
		testerr.Fatal(t, fmt.Errorf("claim %q %d: %w", q.Job, q.Slot, err))
	}
	if a.Verdict != want {
		t.Fatalf("claim %q %d = %+v; want %v", q.Job, q.Slot, a, want)
	}
	return a
}

// MustFinish sends a finish, and stops the test unless Recorded in the response equals want.
func MustFinish(t testing.TB, b store.Store, q store.FinishRequest, want bool) {
	t.Helper()
	a, err := b.Finish(t.Context(), q)
	if err != nil {
		testerr.Fatal(t, fmt.Errorf("finish %q %d: %w", q.Job, q.Slot, err))
	}
	if a.Recorded != want {
		t.Fatalf("finish %q %d = %+v; want recorded %v", q.Job, q.Slot, a, want)
	}
}

// History returns the attempts of a job, and stops the test on an error.
func History(t testing.TB, b store.Store, job string) []store.Attempt {
	t.Helper()
	a, err := b.History(t.Context(), store.HistoryRequest{Job: job, Limit: store.MaxHistory})
	if err != nil {
		testerr.Fatal(t, err)
	}
	return a.Attempts
}
