package checks

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

func TestSecondGrantIsBlamedOnExpiryOnlyAfterTheLease(t *testing.T) {
	const lease, latency = 10 * time.Second, time.Second
	grant := func(at time.Duration) *history.Op {
		return &history.Op{
			Call: at, Return: at + latency, Class: history.Answered,
			Claim:   &store.ClaimRequest{Job: "j", ID: store.NewClaimID(), Lease: lease},
			Claimed: store.ClaimAnswer{Verdict: store.VerdictWon},
		}
	}

	for second, want := range map[time.Duration]bool{latency / 2: false, lease / 2: false, lease: true} {
		h := &history.History{Ops: []*history.Op{grant(second), grant(0)}}
		if got := regrantedAfterLease(h, "j"); got != want {
			t.Errorf("a second grant after %v counts as an expiry: %v, want %v", second, got, want)
		}
	}
}
