package sqlitestore

import (
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// pruned is the KeepReason of a job that was deleted, or that the store did not know.
const pruned store.KeepReason = 0

// retire gives a job an ended run, an expired pause and a control record, and advances the clock.
func retire(t *testing.T, b *sqliteBackend, c *clock, job string) store.PruneJob {
	t.Helper()
	q := claimOf(job, c.now)
	a := mustClaim(t, b, q, store.VerdictWon)
	mustFinish(t, b, store.FinishRequest{Job: job, Slot: q.Slot, Token: a.Token, Outcome: store.OutcomeSuccess}, true)
	if _, err := b.Pause(t.Context(), store.PauseRequest{Job: job, Until: c.now + 1, By: "ann"}); err != nil {
		testerr.Fatal(t, err)
	}

	record := store.ControlRecord{Key: "job/" + job, Value: `"forgotten"`}
	if _, err := b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{record}}); err != nil {
		testerr.Fatal(t, err)
	}
	record.Version++
	c.add(time.Hour)
	return store.PruneJob{Job: job, Record: record}
}

func wantKept(t *testing.T, b *sqliteBackend, before int64, jobs []store.PruneJob, want ...store.KeepReason) {
	t.Helper()
	a, err := b.Prune(t.Context(), store.PruneRequest{Before: before, Jobs: jobs})
	if err != nil {
		testerr.Fatal(t, err)
	}
	if !slices.Equal(a.Kept, want) {
		t.Fatalf("Kept = %v; want %v", a.Kept, want)
	}
}

// wantRows checks the number of rows in each table that holds a job's data.
func wantRows(t *testing.T, db *sql.DB, want int) {
	t.Helper()
	for _, table := range []string{"anarchon_job", "anarchon_attempt", "anarchon_pause", "anarchon_control"} {
		if n := query[int](t, db, "SELECT count(*) FROM "+table); n != want {
			t.Errorf("%s has %d rows; want %d", table, n, want)
		}
	}
}

func TestPruneDeletesAllRowsOfTheJobOnly(t *testing.T) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	b := open(t, set, c.use)

	// Four jobs have one row in each table. Only "old" in b's namespace may be deleted.
	set.namespace = "other"
	retire(t, open(t, set, c.use), c, "old")
	changed := retire(t, b, c, "changed")
	old := retire(t, b, c, "old")
	changed.Record.Value = `"stale"`
	recent := retire(t, b, c, "recent")
	jobs := []store.PruneJob{changed, old, recent, {Job: "unknown"}}

	if _, err := b.Prune(t.Context(), store.PruneRequest{Before: c.now + 1, Jobs: jobs}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("a time in the future returned %v; want ErrInvalid", err)
	}
	wantRows(t, c.db, 4)

	for range 2 {
		wantKept(t, b, c.now-time.Hour.Milliseconds(), jobs, store.KeepRecordChanged, pruned, store.KeepRecent, pruned)
		wantRows(t, c.db, 3)
	}
	checkFile(t, c.db)
}

// SQLite reuses the highest row id, so a new job must not inherit the history that an interrupted
// prune has left.
func TestPruneResumesLargeHistory(t *testing.T) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	b := open(t, set, c.use)
	jobs := []store.PruneJob{retire(t, b, c, "old")}
	mustExec(t, c.db, `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
		INSERT INTO anarchon_attempt SELECT job, slot - i, attempt, token - i, claim, instance, reason, overlap, lease, lease_end,
			max_attempts, counted, unfinished, status, handed_over, started_at, ended_at, error, schedule, by_hand
		FROM anarchon_attempt, n`, 3*maxPrunedAttempts)

	// Three transactions delete maxPrunedAttempts each. The fourth, with the last attempt and the job,
	// fails.
	mustExec(t, c.db, `CREATE TRIGGER fail BEFORE DELETE ON anarchon_job BEGIN SELECT RAISE(ABORT, 'injected'); END`)
	_, err := b.Prune(t.Context(), store.PruneRequest{Before: c.now, Jobs: jobs})
	if !errors.Is(err, store.ErrUnknown) || errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("an interrupted prune returned %v; want ErrUnknown", err)
	}
	mustExec(t, c.db, "DROP TRIGGER fail")
	if n := query[int](t, c.db, "SELECT count(*) FROM anarchon_attempt"); n != 1 {
		t.Fatalf("three transactions left %d attempts; want 1", n)
	}
	backendtest.ExpectControl(t, b, jobs[0].Record.Key, 1)

	retire(t, b, c, "new")
	if old, fresh := history(t, b, "old"), history(t, b, "new"); len(old) != 0 || len(fresh) != 1 {
		t.Errorf("the pruned job has %d attempts and the new job %d; want 0 and 1", len(old), len(fresh))
	}

	wantKept(t, b, c.now, jobs, pruned)
	wantRows(t, c.db, 1)
	checkFile(t, c.db)
}
