package checks

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

func TestTokensOfAHistoryMustIncrease(t *testing.T) {
	// Each call takes 10 ns, and the claims of a slot share one id.
	grant := func(job string, slot int64, at time.Duration, token store.Token) *history.Op {
		return &history.Op{
			Call: at, Return: at + 10, Class: history.Answered,
			Claim:   &store.ClaimRequest{Job: job, Slot: slot, ID: store.ClaimID{job[0], byte(slot)}},
			Claimed: store.ClaimAnswer{Verdict: store.VerdictWon, Token: token},
		}
	}
	lost := grant("j", 2, 0, 0)
	lost.Class = history.Lost

	for _, tc := range []struct {
		name        string
		ops         []*history.Op
		isViolation bool
	}{
		{"increasing", []*history.Op{grant("j", 2, 0, 1), grant("j", 1, 20, 2)}, false},
		{"equal", []*history.Op{grant("j", 1, 0, 1), grant("j", 2, 5, 1)}, true},
		{"decreasing", []*history.Op{grant("j", 1, 0, 2), grant("j", 2, 20, 1)}, true},
		{"decreasing, listed in reverse", []*history.Op{grant("j", 2, 20, 1), grant("j", 1, 0, 2)}, true},
		{"concurrent", []*history.Op{grant("j", 1, 0, 2), grant("j", 2, 5, 1)}, false},
		{"other job", []*history.Op{grant("j", 1, 0, 1), grant("k", 2, 20, 1)}, false},
		{"repeated claim", []*history.Op{grant("j", 1, 0, 1), grant("j", 2, 20, 2), grant("j", 1, 40, 1)}, false},
		{"repeat of a lost claim", []*history.Op{lost, grant("j", 1, 20, 2), grant("j", 2, 40, 1)}, false},
	} {
		got := findTokenViolation(&history.History{Ops: tc.ops})
		if (got != "") != tc.isViolation {
			t.Errorf("%s: violation = %q, want one: %v", tc.name, got, tc.isViolation)
		}
	}
}
