package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
	"github.com/anarchon-go/anarchon/storekit"
)

// Short names for the shared helpers that most tests call.
var (
	claimOf    = backendtest.ClaimOf
	mustClaim  = backendtest.MustClaim
	mustFinish = backendtest.MustFinish
	history    = backendtest.History
	testEnv    = backendtest.Env
)

const noon = backendtest.Noon

// testSettings returns settings for a new file.
func testSettings(t testing.TB) settings {
	return settings{path: filepath.Join(t.TempDir(), "jobs.db"), namespace: defaultNamespace, busy: defaultBusy}
}

// fastSettings returns settings for a new file on an in-memory file system, if there is one. It
// suits tests that do not depend on durability.
func fastSettings(t testing.TB) settings {
	set := testSettings(t)
	if dir, err := os.MkdirTemp("/dev/shm", "sqlitestore"); err == nil {
		t.Cleanup(func() { os.RemoveAll(dir) })
		set.path = filepath.Join(dir, "jobs.db")
	}
	return set
}

// open opens a backend, which is closed when the test ends. The change functions modify the backend
// before it is opened.
func open(t testing.TB, set settings, change ...func(*sqliteBackend)) *sqliteBackend {
	t.Helper()
	b := newBackend(testEnv(t))
	for _, f := range change {
		f(b)
	}
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}

	t.Cleanup(func() {
		if err := b.Close(context.Background()); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return b
}

func config(t testing.TB, options map[string]any) storekit.Config {
	t.Helper()
	return backendtest.Config(t, Info(), options)
}

// raw opens the file directly, as another program would.
func raw(t testing.TB, path string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver.Name(), (&location{path: path}).uri("_busy_timeout=5000"))
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

func mustExec(t testing.TB, db *sql.DB, query string, args ...any) {
	t.Helper()
	if _, err := db.Exec(query, args...); err != nil {
		testerr.Fatal(t, fmt.Errorf("%s: %w", query, err))
	}
}

func query[T any](t testing.TB, db *sql.DB, text string, args ...any) T {
	t.Helper()
	var v T
	if err := db.QueryRow(text, args...).Scan(&v); err != nil {
		testerr.Fatal(t, fmt.Errorf("%s: %w", text, err))
	}
	return v
}

// clock is a fake store clock that a test can set. Its value is stored in a table of the file.
type clock struct {
	t   testing.TB
	db  *sql.DB
	now int64
}

func newClock(t testing.TB, path string, now int64) *clock {
	c := &clock{t: t, db: raw(t, path)}
	mustExec(t, c.db, "PRAGMA synchronous = OFF")
	mustExec(t, c.db, "CREATE TABLE IF NOT EXISTS test_clock (ms INTEGER NOT NULL)")
	mustExec(t, c.db, "INSERT INTO test_clock VALUES (?)", now)
	c.now = now
	return c
}

func (c *clock) set(now int64) {
	c.t.Helper()
	mustExec(c.t, c.db, "UPDATE test_clock SET ms = ?", now)
	c.now = now
}

func (c *clock) add(d time.Duration) {
	c.t.Helper()
	c.set(c.now + d.Milliseconds())
}

func (c *clock) use(b *sqliteBackend) { b.now = "(SELECT ms FROM test_clock)" }

func fileSize(t testing.TB, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// raceClaim returns a claim of the named instance that can lose only to another claim.
func raceClaim(job string, slot int64, name string) store.ClaimRequest {
	q := claimOf(job, slot)
	q.Instance = name
	q.Overlap = store.OverlapAllow
	q.MaxLate = store.MaxBound
	q.MaxEarly = store.MaxBound
	return q
}

// checkFile checks that redundantly stored values are consistent.
func checkFile(t testing.TB, db *sql.DB) {
	t.Helper()
	if s := query[string](t, db, "PRAGMA integrity_check"); s != "ok" {
		t.Errorf("integrity check: %s", s)
	}

	rows := map[string]string{
		"jobs that miscount their ended runs": `
			SELECT count(*) FROM anarchon_job j WHERE ended <> (
				SELECT count(DISTINCT slot) FROM anarchon_attempt a WHERE a.job = j.id AND NOT EXISTS (
					SELECT 1 FROM anarchon_attempt u WHERE u.job = a.job AND u.slot = a.slot AND u.unfinished = 1))`,
		"jobs with an attempt newer than the newest": `
			SELECT count(*) FROM anarchon_job j WHERE newest < (SELECT max(slot) FROM anarchon_attempt a WHERE a.job = j.id)`,
		"jobs with a greater token than the last": `
			SELECT count(*) FROM anarchon_job j WHERE last_token < (SELECT max(token) FROM anarchon_attempt a WHERE a.job = j.id)`,
		"unfinished attempts that are not their run's last": `
			SELECT count(*) FROM anarchon_attempt a WHERE unfinished = 1 AND EXISTS (
				SELECT 1 FROM anarchon_attempt l WHERE l.job = a.job AND l.slot = a.slot AND l.attempt > a.attempt)`,
		"attempts that end in no way": `
			SELECT count(*) FROM anarchon_attempt WHERE (status = 'running') <> (ended_at = 0)`,
		"attempts without a job": `
			SELECT count(*) FROM anarchon_attempt WHERE job NOT IN (SELECT id FROM anarchon_job)`,
	}
	for what, text := range rows {
		if n := query[int](t, db, text); n != 0 {
			t.Errorf("found %d %s, want none", n, what)
		}
	}
}
