package mysqlstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// TestRepeatedCallsSurviveKill checks that the response to a repeated claim or finish is
// durable even if the first call's commit is not.
//
// Without a binary log, InnoDB releases a transaction's locks before it flushes the redo log,
// so a stalled disk leaves a commit visible but only in the server's memory. The test produces
// that state without a race by switching the flush off for the first call.
func TestRepeatedCallsSurviveKill(t *testing.T) {
	server := privateServer(t, containers.Spec{
		Image: "mariadb-11.8",
		// Neither the timer nor an update of table statistics may flush the log during the test.
		Command: []string{"--innodb-flush-log-at-timeout=2700", "--innodb-stats-persistent=0"},
	})
	url := serverURL(server)
	b := mustStart(t, map[string]any{"url": url})

	repeatAndKill := func(call func()) {
		t.Helper()
		root := newAdmin(t, url)
		root.exec("SET GLOBAL innodb_flush_log_at_trx_commit = 0")
		call()
		root.exec("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
		call()

		if err := server.Kill(t.Context()); err != nil {
			inconclusive.Fatalf(t, "killing the server: %v", err)
		}
		if err := server.Again(t.Context()); err != nil {
			inconclusive.Fatalf(t, "restarting the server: %v", err)
		}
		b = mustStart(t, map[string]any{"url": url})
	}

	claim := claimOf("job")
	claim.Lease = store.MaxLease
	claim.MaxLate = store.MaxBound
	rival := claim
	rival.ID = store.NewClaimID()
	rival.Instance = "b"

	var token store.Token
	repeatAndKill(func() {
		got, err := b.Claim(t.Context(), claim)
		if err != nil || got.Verdict != store.VerdictWon {
			t.Fatalf("claim = %+v, %v; want won", got, err)
		}
		token = got.Token
	})
	if got, err := b.Claim(t.Context(), rival); err != nil || got.Verdict != store.VerdictRunning {
		t.Fatalf("another instance's claim after the kill = %+v, %v; want running", got, err)
	}

	repeatAndKill(func() {
		got, err := b.Finish(t.Context(), store.FinishRequest{Job: claim.Job, Slot: claim.Slot, Token: token, Outcome: store.OutcomeSuccess})
		if err != nil || !got.Recorded {
			t.Fatalf("finish = %+v, %v; want recorded", got, err)
		}
	})
	if got, err := b.Claim(t.Context(), rival); err != nil || got.Verdict != store.VerdictFinished {
		t.Fatalf("another instance's claim after the second kill = %+v, %v; want finished", got, err)
	}
}
