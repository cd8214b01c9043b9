package postgresstore

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	backendtest.PauseBatch(t, open(t, testSettings(t)))
}

func expectPausesSucceed(t *testing.T, results []store.Result[store.PauseAnswer]) {
	t.Helper()
	for i, r := range results {
		if r.Err != nil {
			t.Errorf("item %d: %v", i, r.Err)
		}
	}
}

func TestPauseBatchTakesOneTransaction(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)

	for _, until := range []int64{store.Forever, 0} { // the first batch creates the jobs
		expectPausesSucceed(t, b.pauseBatch(t.Context(), backendtest.Pauses(20, until)))
		if n := get[int](a, "SELECT count(DISTINCT xmin::text) FROM job"); n != 1 {
			t.Errorf("until %d: %d transactions wrote the jobs; want 1", until, n)
		}
	}
}

func TestRejectedPauseFailsAlone(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	a.exec("ALTER TABLE job ADD CONSTRAINT disturbed CHECK (paused_why <> 'j0')")

	results := b.pauseBatch(t.Context(), backendtest.Pauses(8, store.Forever))
	expectError(t, "the rejected pause", results[0].Err, store.ErrNotApplied, "disturbed")
	expectPausesSucceed(t, results[1:])
	if n := get[int](a, "SELECT count(*) FROM job WHERE paused_by = 'kim'"); n != 7 {
		t.Errorf("%d jobs are paused; want 7", n)
	}
}

func TestLockedJobDoesNotBlockTheOtherJobsOfAPauseBatch(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	claims := backendtest.Claims(20, time.Now().UnixMilli())
	token := b.ClaimBatch(t.Context(), claims)[0].Answer.Token

	lock := a.hold("SELECT FROM job WHERE name = 'j2' FOR UPDATE")
	defer lock.Rollback(context.Background())
	done := make(chan []store.Result[store.PauseAnswer], 1)
	go func() { done <- b.pauseBatch(t.Context(), backendtest.Pauses(20, store.Forever)) }()

	await.Until(t, "the other jobs to be paused", func() bool {
		return get[int](a, "SELECT count(*) FROM job WHERE paused_by = 'kim'") == 19
	})
	if n := get[int](a, "SELECT count(DISTINCT xmin::text) FROM job WHERE paused_by = 'kim'"); n > 6 {
		t.Errorf("the other jobs took %d transactions; want two batches and four single pauses", n)
	}
	mustRenew(t, b, store.HeartbeatRequest{Job: "j0", Slot: claims[0].Slot, Token: token, Lease: time.Minute})

	if err := lock.Rollback(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPausesSucceed(t, <-done)
}

// A job is pruned while the batch waits for its lock. Creating it again in that transaction could deadlock.
func TestPauseBatchCreatesNoJobWhileItHoldsLocks(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	a := newAdmin(t, set)
	expectPausesSucceed(t, b.pauseBatch(t.Context(), backendtest.Pauses(3, store.Forever)))

	prune := a.hold("DELETE FROM job WHERE name = 'j1'")
	defer prune.Rollback(context.Background())
	done := make(chan []store.Result[store.PauseAnswer], 1)
	go func() { done <- b.pauseBatch(t.Context(), backendtest.Pauses(3, store.Forever)) }()
	await.Until(t, "the batch to wait for the lock", func() bool {
		return get[bool](a, "SELECT count(*) > 0 FROM pg_stat_activity WHERE $1 = ANY (pg_blocking_pids(pid))", prune.Conn().PgConn().PID())
	})
	if err := prune.Commit(t.Context()); err != nil {
		t.Fatal(err)
	}

	expectPausesSucceed(t, <-done)
	if n := get[int](a, "SELECT count(*) FROM job WHERE xmin = (SELECT xmin FROM job WHERE name = 'j1')"); n != 1 {
		t.Errorf("the transaction that created the pruned job again wrote %d jobs; want 1", n)
	}
}
