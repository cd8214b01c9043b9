package model

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestJobUnfinishedMatchesFirstTemplate compares whole values, as the model test in the first
// release's backend template does. That backend fills in exactly these fields.
func TestJobUnfinishedMatchesFirstTemplate(t *testing.T) {
	const now = 1_700_000_000_000
	var job Job
	won, err := job.Claim(now, store.ClaimRequest{
		Job: "j", Slot: now, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: time.Minute,
		MaxEarly: time.Minute, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1,
	})
	if err != nil {
		t.Fatal(err)
	}
	want := []store.UnfinishedRun{{Slot: now, Attempt: 1, Open: true, Holder: "a", Token: won.Token, Left: time.Minute, Counted: 1, Newest: now}}
	if got := job.Unfinished(now); !slices.Equal(got, want) {
		t.Errorf("Unfinished = %+v, want %+v", got, want)
	}
}
