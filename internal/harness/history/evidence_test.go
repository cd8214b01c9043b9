package history_test

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

// Evidence names a cause only if the calls point to it.
func TestEvidence(t *testing.T) {
	claim := func(instance string, a store.ClaimAnswer) *history.Op {
		return &history.Op{
			Claim:   &store.ClaimRequest{Job: "j", Slot: 1000, ID: store.NewClaimID(), Instance: instance, Lease: time.Second},
			Claimed: a,
			Class:   history.Answered,
		}
	}
	won := func(now int64, left time.Duration) store.ClaimAnswer {
		return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: 5, Left: left, Now: now}
	}
	running := func(now int64, holder string) store.ClaimAnswer {
		return store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: holder, Left: time.Second, Now: now}
	}
	notApplied := func(o *history.Op) *history.Op {
		o.Class = history.NotApplied
		o.Error = "the disk is full"
		return o
	}

	end := &history.Op{Finish: &store.FinishRequest{Job: "j", Slot: 1000, Token: 5, Outcome: store.OutcomeSuccess}, Class: history.Answered}
	page := &history.Op{History: &store.HistoryRequest{Job: "j", Limit: 10}, Class: history.Answered, Page: store.HistoryAnswer{
		Attempts: []store.Attempt{{Slot: 1000, Attempt: 1, Token: 5, Instance: "a", Status: store.StatusSuccess}},
	}}
	notAppliedEnd := *end
	notAppliedEnd.Class = history.NotApplied
	other := claim("b", won(50, time.Second))
	other.Claim.Job = "another"

	for _, tc := range []struct {
		name string
		ops  []*history.Op
		want string
	}{
		{"no violation", []*history.Op{claim("a", won(100, time.Second)), claim("b", running(100, "a")), end, page, other}, ""},
		{"two winners", []*history.Op{claim("a", won(100, time.Second)), claim("b", won(100, time.Second))},
			"not atomic: attempt 1 of a run was granted to a and to b"},
		{"a stale Now", []*history.Op{claim("a", won(100, time.Second)), claim("b", running(90, "a"))}, "the clock is read before the lock"},
		{"a repeated claim has a later Now than its grant", []*history.Op{claim("a", won(100, 980*time.Millisecond)), claim("b", running(90, "a"))}, ""},
		{"a grant reported as not applied", []*history.Op{notApplied(claim("a", won(0, 0))), claim("b", running(90, "a"))},
			"an error after the write is reported as not applied: a claim by a returned such an error, but a holds the run: the disk is full"},
		{"not applied, then granted", []*history.Op{notApplied(claim("a", won(0, 0))), claim("a", won(80, time.Second)), claim("b", running(90, "a"))}, ""},
		{"a finish reported as not applied", []*history.Op{claim("a", won(100, time.Second)), &notAppliedEnd, page},
			"an error after the write is reported as not applied: a finish returned such an error"},
		{"not applied, then recorded", []*history.Op{claim("a", won(100, time.Second)), &notAppliedEnd, end, page}, ""},
	} {
		got := history.Evidence(&history.History{Kind: store.KindLease, Ops: tc.ops}, "j")
		if !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%s: %q; want %q", tc.name, got, tc.want)
		}
	}
}
