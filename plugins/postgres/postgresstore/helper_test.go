package postgresstore

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
	"github.com/anarchon-go/anarchon/storekit"
)

// Short names for the shared helpers that most tests call.
var (
	claimOf    = backendtest.ClaimOf
	mustClaim  = backendtest.MustClaim
	mustRenew  = backendtest.MustRenew
	mustFinish = backendtest.MustFinish
	history    = backendtest.History
	testEnv    = backendtest.Env
)

const noon = backendtest.Noon

// testSettings returns the settings for a new schema on the shared server.
func testSettings(t testing.TB) settings {
	t.Helper()
	return settingsOn(t, shared.URL(t))
}

// settingsOn returns the settings for a new schema on server. The schema is dropped when the test
// ends.
func settingsOn(t testing.TB, server string) settings {
	set := settings{
		url:               server,
		schema:            "t-" + strings.ToLower(rand.Text()[:12]),
		namespace:         defaultNamespace,
		poolSize:          4,
		heartbeatPoolSize: 2,
		connectTimeout:    10 * time.Second,
		callTimeout:       20 * time.Second,
		maxConnLifetime:   time.Hour,
	}

	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		conn, err := pgx.Connect(ctx, server)
		if err != nil {
			return // the test stopped the server
		}
		defer conn.Close(ctx)
		if _, err := conn.Exec(ctx, "DROP SCHEMA IF EXISTS "+quoteName(set.schema)+" CASCADE"); err != nil && sqlState(err) != readOnly {
			testerr.Error(t, fmt.Errorf("drop the schema: %w", err))
		}
	})
	return set
}

// withURL changes parts of the settings' url.
func (s settings) withURL(t testing.TB, change func(*url.URL)) settings {
	t.Helper()
	u, err := url.Parse(s.url)
	if err != nil {
		t.Fatal(err)
	}
	change(u)
	s.url = u.String()
	return s
}

// open opens a backend that is closed when the test ends. The change functions modify it before it
// connects.
func open(t testing.TB, set settings, change ...func(*postgresBackend)) *postgresBackend {
	t.Helper()
	b := newBackend(testEnv(t))
	for _, f := range change {
		f(b)
	}
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}

	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		if err := b.Close(ctx); err != nil {
			testerr.Error(t, fmt.Errorf("close: %w", err))
		}
	})
	return b
}

// serverPID returns the server process of the connection that the backend's next call would use.
func serverPID(t testing.TB, b *postgresBackend) (pid int) {
	t.Helper()
	err := b.pool.Use(t.Context(), connpool.Poll, func(_ context.Context, conn *connection) error {
		pid = int(conn.PgConn().PID())
		return nil
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	return pid
}

// tryOpen opens a backend, closes it again, and returns the error of opening.
func tryOpen(t testing.TB, set settings) error {
	t.Helper()
	b := newBackend(testEnv(t))
	err := b.open(t.Context(), set)
	if err == nil {
		err = b.Close(context.Background())
	}
	return err
}

func config(t testing.TB, options map[string]any) storekit.Config {
	t.Helper()
	return backendtest.Config(t, Info(), options)
}

func jsonOf(t testing.TB, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// admin is a superuser's connection with the test's schema first in its search path.
type admin struct {
	t    testing.TB
	pool *pgxpool.Pool
}

func newAdmin(t testing.TB, set settings) *admin {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(set.url)
	if err != nil {
		t.Fatal(err)
	}
	cfg.ConnConfig.RuntimeParams["search_path"] = quoteName(set.schema) + ", public"
	cfg.ConnConfig.RuntimeParams["application_name"] = "admin"
	cfg.MaxConns = 4

	pool, err := pgxpool.NewWithConfig(context.Background(), cfg)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(pool.Close)
	return &admin{t, pool}
}

func (a *admin) exec(query string, args ...any) {
	a.t.Helper()
	if _, err := a.pool.Exec(a.t.Context(), query, args...); err != nil {
		testerr.Fatal(a.t, fmt.Errorf("%s: %w", query, err))
	}
}

// hold runs a statement in a transaction, which keeps its locks until the caller ends it.
func (a *admin) hold(query string) pgx.Tx {
	a.t.Helper()
	tx, err := a.pool.Begin(a.t.Context())
	if err != nil {
		testerr.Fatal(a.t, err)
	}
	if _, err := tx.Exec(a.t.Context(), query); err != nil {
		tx.Rollback(context.Background())
		a.t.Fatal(err)
	}
	return tx
}

// get runs a query as the admin, and returns its single value.
func get[T any](a *admin, query string, args ...any) T {
	a.t.Helper()
	var v T
	if err := a.pool.QueryRow(a.t.Context(), query, args...).Scan(&v); err != nil {
		testerr.Fatal(a.t, fmt.Errorf("%s: %w", query, err))
	}
	return v
}

// clock is a store clock that a test controls. It is a table in the schema, and only functions that
// were created with it use it.
type clock struct {
	*admin
	schema string
	now    int64
}

func newClock(t testing.TB, set settings, now int64) *clock {
	t.Helper()
	c := &clock{admin: newAdmin(t, set), schema: set.schema, now: now}
	c.exec("CREATE SCHEMA " + quoteName(set.schema))
	c.exec("CREATE TABLE test_clock (ms bigint NOT NULL)")
	c.exec("INSERT INTO test_clock VALUES ($1)", now)
	return c
}

func (c *clock) set(now int64) {
	c.t.Helper()
	c.exec("UPDATE test_clock SET ms = $1", now)
	c.now = now
}

func (c *clock) use(b *postgresBackend) {
	b.now = fmt.Sprintf("(SELECT ms FROM %s.test_clock)", quoteName(c.schema))
}

// checkTables verifies that redundant columns agree with the rows that they summarize.
func checkTables(a *admin) {
	a.t.Helper()
	const runIsUnfinished = "EXISTS (SELECT FROM attempt u WHERE u.job = a.job AND u.slot = a.slot AND u.unfinished)"
	for what, query := range map[string]string{
		"jobs that miscount their ended runs": `
			SELECT count(*) FROM job j WHERE ended <> (
				SELECT count(DISTINCT slot) FROM attempt a WHERE a.job = j.id AND NOT ` + runIsUnfinished + `)`,
		"jobs with an ended run older than the oldest": `
			SELECT count(*) FROM job j WHERE EXISTS (
				SELECT FROM attempt a WHERE a.job = j.id AND a.slot < coalesce(j.oldest, a.slot + 1) AND NOT ` + runIsUnfinished + `)`,
		"jobs that don't know their first unfinished run": `
			SELECT count(*) FROM job j WHERE unfinished_from IS DISTINCT FROM (
				SELECT min(slot) FROM attempt a WHERE a.job = j.id AND a.unfinished)`,
		"jobs with an attempt newer than the newest": `
			SELECT count(*) FROM job j WHERE coalesce(newest, 0) < (SELECT max(slot) FROM attempt a WHERE a.job = j.id)`,
		"jobs with a greater token than the last": `
			SELECT count(*) FROM job j WHERE last_token < (SELECT max(token) FROM attempt a WHERE a.job = j.id)`,
		"unfinished attempts that are not their run's last": `
			SELECT count(*) FROM attempt a WHERE unfinished AND EXISTS (
				SELECT FROM attempt l WHERE l.job = a.job AND l.slot = a.slot AND l.attempt > a.attempt)`,
		"attempts that end in no way": `
			SELECT count(*) FROM attempt WHERE (status = 'running') <> (ended_at = 0)`,
		"open attempts of runs that ended": `
			SELECT count(*) FROM attempt WHERE status = 'running' AND NOT unfinished`,
		"attempts inside a gap": `
			SELECT count(*) FROM attempt a JOIN job j ON j.id = a.job
			CROSS JOIN generate_series(1, cardinality(gaps) - 1, 2) AS g
			WHERE a.slot > gaps[g] AND a.slot < gaps[g + 1]`,
		"attempts without a job": `
			SELECT count(*) FROM attempt WHERE job NOT IN (SELECT id FROM job)`,
	} {
		if n := get[int](a, query); n != 0 {
			a.t.Errorf("found %d %s, want none", n, what)
		}
	}
}

// expectError checks that err matches class and contains each of the phrases.
func expectError(t testing.TB, what string, err, class error, phrases ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Errorf("%s: error = %v, want %v", what, err, class)
		return
	}

	for _, phrase := range phrases {
		if !strings.Contains(err.Error(), phrase) {
			t.Errorf("%s: error = %v, want it to contain %q", what, err, phrase)
		}
	}
}
