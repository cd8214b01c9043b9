package history_test

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/core/store"
)

// Evidence names a cause only if the calls point to it.
func TestEvidence(t *testing.T) {
	claim := func(instance string, a store.ClaimAnswer) *history.Op {
		return &history.Op{
			Claim: &store.ClaimRequest{Job: "j", Slot: 1000, ID: store.NewClaimID(), Instance: instance, Lease: time.Second}, Claimed: a, Class: history.Answered,
		}
	}
	won := func(now int64, left time.Duration) store.ClaimAnswer {
		return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: 5, Left: left, Now: now}
	}
	running := func(now int64, holder string) store.ClaimAnswer {
		return store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: 1, Holder: holder, Left: time.Second, Now: now}
	}
	denied := func(o *history.Op) *history.Op {
		o.Class, o.Error = history.NotApplied, "the disk is full"
		return o
	}
	end := &history.Op{Finish: &store.FinishRequest{Job: "j", Slot: 1000, Token: 5, Outcome: store.OutcomeSuccess}, Class: history.Answered}
	page := &history.Op{History: &store.HistoryRequest{Job: "j", Limit: 10}, Class: history.Answered, Page: store.HistoryAnswer{
		Attempts: []store.Attempt{{Slot: 1000, Attempt: 1, Token: 5, Instance: "a", Status: store.StatusSuccess}},
	}}
	deniedEnd := *end
	deniedEnd.Class = history.NotApplied
	other := claim("b", won(50, time.Second))
	other.Claim.Job = "another"
	for _, tc := range []struct {
		name string
		ops  []*history.Op
		says string
	}{
		{"nothing", []*history.Op{claim("a", won(100, time.Second)), claim("b", running(100, "a")), end, page, other}, ""},
		{"two winners", []*history.Op{claim("a", won(100, time.Second)), claim("b", won(100, time.Second))}, "not atomic: attempt 1 of a run was granted to a and to b"},
		{"an old now", []*history.Op{claim("a", won(100, time.Second)), claim("b", running(90, "a"))}, "the clock is read before the lock"},
		{"a repeat is later than its grant", []*history.Op{claim("a", won(100, 980*time.Millisecond)), claim("b", running(90, "a"))}, ""},
		{"a denied grant", []*history.Op{denied(claim("a", won(0, 0))), claim("b", running(90, "a"))}, "an error after the write is reported as not applied: a claim by a returned such an error, but a holds the run: the disk is full"},
		{"denied, then granted", []*history.Op{denied(claim("a", won(0, 0))), claim("a", won(80, time.Second)), claim("b", running(90, "a"))}, ""},
		{"a denied finish", []*history.Op{claim("a", won(100, time.Second)), &deniedEnd, page}, "an error after the write is reported as not applied: a finish returned such an error"},
		{"denied, then recorded", []*history.Op{claim("a", won(100, time.Second)), &deniedEnd, end, page}, ""},
	} {
		got := history.Evidence(&history.History{Kind: store.KindLease, Ops: tc.ops}, "j")
		if !strings.Contains(got, tc.says) || (got == "") != (tc.says == "") {
			t.Errorf("%s: %q; want %q", tc.name, got, tc.says)
		}
	}
}
