package upgradetest

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestReleaseReadsClosures checks that the previous release does not alert for a slot that today's command
// has closed.
func TestReleaseReadsClosures(t *testing.T) {
	t.Parallel()
	database := newSQLite(t)
	old := newShell(t, previous, database)
	today := newShell(t, current, database)
	client := open(t, previous.plugin(t, "sqlite"), database.config)

	claim := store.ClaimRequest{
		Job: "mail", Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
		Lease: time.Minute, MaxLate: time.Minute, MaxEarly: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
		Schedule: "every 5000h",
	}
	won := must(client.Claim(t.Context(), claim))(t)
	must(client.Finish(t.Context(), store.FinishRequest{
		Job: claim.Job, Slot: claim.Slot, Token: won.Token, ID: claim.ID, Outcome: store.OutcomeFailed, Error: "no address",
	}))(t)
	if code := old.try("runs -check mail").code; code != 1 {
		t.Fatalf("before the closure, runs -check exits with %d, want 1", code)
	}

	today.run("close mail -by kim -why bounced")
	old.run("runs -check mail")
	if history := old.run("runs mail -json"); strings.Count(history, `"closed":{"by":"kim","why":"bounced"`) != 1 {
		t.Errorf("want one closed attempt in:\n%s", history)
	}
}
