package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// serviceDB returns a pool of one connection, so that a test sees the session that the backend used.
func serviceDB(t *testing.T, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open("mysql", dsn)
	if err != nil {
		t.Fatal(err)
	}
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return db
}

func startOn(t *testing.T, db *sql.DB, options map[string]any) (storekit.Backend, error) {
	t.Helper()
	b := FromDB(db)(storekit.Env{Logger: slog.New(slog.DiscardHandler)})
	cfg, err := storekit.ReadConfig(b.Info().Options, options)
	if err != nil {
		t.Fatal(err)
	}

	if err := b.Configure(t.Context(), cfg); err != nil {
		return nil, err
	}
	t.Cleanup(func() { b.Close(context.Background()) })
	return b, nil
}

// borrowedFixture returns a service's pool with the DSN parameters, and a store on that pool.
func borrowedFixture(t *testing.T, parameters string) (*sql.DB, record.Store) {
	t.Helper()
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string)+parameters)
	cfg, err := storekit.ReadConfig(FromDB(db)(storekit.Env{}).Info().Options, map[string]any{"table": o["table"]})
	if err != nil {
		t.Fatal(err)
	}

	s, _, err := openBorrowed(t.Context(), db, cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { s.(*borrowedTable).Close() })
	return db, s
}

// showOn is [show] on any connection of db.
func showOn(t *testing.T, db *sql.DB, what string) ([]map[string]string, error) {
	conn, err := db.Conn(t.Context())
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return show(t.Context(), conn, what)
}

// sessionOf returns the session variables that the backend may change.
func sessionOf(t *testing.T, db *sql.DB) map[string]string {
	t.Helper()
	const pattern = "timeout|^sql_|^character_set|^collation|isolation|^completion|^autocommit|^max_join"
	rows, err := showOn(t, db, "SESSION VARIABLES WHERE Variable_name RLIKE '"+pattern+"'")
	if err != nil || len(rows) < len(borrowedVariables) {
		t.Fatalf("read %d variables: %v", len(rows), err)
	}

	session := map[string]string{}
	for _, row := range rows {
		session[row["Variable_name"]] = row["Value"]
	}
	return session
}

func checkSession(t *testing.T, db *sql.DB, want map[string]string) {
	t.Helper()
	if got := sessionOf(t, db); !maps.Equal(got, want) {
		t.Errorf("session = %v\nwant %v", got, want)
	}
}

// unusualParameters give a service's sessions settings that differ from those that the backend needs.
const unusualParameters = "?charset=latin1&columnsWithAlias=true&parseTime=true&clientFoundRows=true" +
	"&sql_mode='ANSI,NO_BACKSLASH_ESCAPES'&completion_type=1&sql_safe_updates=1&sql_select_limit=500&wait_timeout=777"

func TestFromDBRestoresSession(t *testing.T) {
	for _, more := range []string{"", "&interpolateParams=true&multiStatements=true"} {
		o := freshOptions(t)
		db := serviceDB(t, o["url"].(string)+unusualParameters+more)
		before := sessionOf(t, db)
		b, err := startOn(t, db, map[string]any{"table": o["table"]})
		if err != nil {
			t.Fatal(err)
		}

		checkWorks(t, b)
		if err := b.Close(t.Context()); err != nil {
			testerr.Fatal(t, err)
		}
		checkSession(t, db, before)
	}
}

func TestFromDBCleansUpAfterCancellation(t *testing.T) {
	db, s := borrowedFixture(t, unusualParameters)
	before := sessionOf(t, db)
	step := func(ctx context.Context, during func()) error {
		return s.Step(ctx, []string{"k"}, nil, func([]record.Record, int64) ([]record.Record, error) {
			during()
			return []record.Record{{Key: "k", Data: []byte("1")}}, nil
		})
	}

	await.Success(t, "the first step", func() error { return step(t.Context(), func() {}) })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if err := step(ctx, cancel); err == nil {
		t.Error("a cancelled step succeeded")
	}

	checkSession(t, db, before)
	await.Success(t, "a step on the same row", func() error { return step(t.Context(), func() {}) })
}

func TestFromDBDoesNotCommitServiceTransaction(t *testing.T) {
	db, s := borrowedFixture(t, "")
	service := &admin{t, db}
	service.exec("START TRANSACTION")
	defer service.exec("ROLLBACK")

	err := s.Step(t.Context(), []string{"k"}, nil, func([]record.Record, int64) ([]record.Record, error) { return nil, nil })
	if err == nil || !strings.Contains(err.Error(), "BeginTx") {
		t.Errorf("step: %v; want an error that names BeginTx", err)
	}
}

func TestFromDBRefusesOtherDatabase(t *testing.T) {
	db, s := borrowedFixture(t, "")
	(&admin{t, db}).exec("USE information_schema")
	if _, _, err := s.Read(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "do not run USE") {
		t.Errorf("read: %v; want an error about USE", err)
	}
}

func TestFromDBDiscardsReadOnlyConnection(t *testing.T) {
	db, s := borrowedFixture(t, "")
	(&admin{t, db}).exec("SET SESSION TRANSACTION READ ONLY")
	if _, _, err := s.Read(t.Context(), nil); !errors.Is(err, errReadOnly) {
		t.Errorf("read: %v; want %v", err, errReadOnly)
	}
	if _, _, err := s.Read(t.Context(), nil); err != nil {
		t.Errorf("read on a new connection: %v", err)
	}
}

func TestFromDBHeartbeatWaitsForExhaustedPool(t *testing.T) {
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string))
	backendtest.HeartbeatWaitsForExhaustedPool(t, mustStartOn(t, db, o), func() func() {
		held, err := db.Conn(t.Context())
		if err != nil {
			testerr.Fatal(t, err)
		}
		return func() { held.Close() }
	})
}

func TestFromDBRefusals(t *testing.T) {
	url := shared.URL(t)
	for want, c := range map[string]struct {
		db      *sql.DB
		options map[string]any
	}{
		"the pool is nil":      {},
		"remove url, poolSize": {serviceDB(t, url), map[string]any{"url": url, "poolSize": 6}},
		"add autocommit=1":     {db: serviceDB(t, url+"?autocommit=0")},
		"selects no database":  {db: serviceDB(t, url[:strings.LastIndexByte(url, '/')+1])},
	} {
		if _, err := startOn(t, c.db, c.options); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want an invalid configuration with %q", err, want)
		}
	}
}

// TestBorrowedServerLosesVariable checks that the backend follows the pool to a server that lacks a
// variable of the previous server, as after an upgrade.
func TestBorrowedServerLosesVariable(t *testing.T) {
	_, s := borrowedFixture(t, "")
	s.(*borrowedTable).profile.Store(&sessionProfile{read: []string{"removed_variable"}})

	// The first read may fail, and discards the outdated list of variables.
	if _, _, err := s.Read(t.Context(), nil); err != nil {
		t.Log(err)
	}
	if _, _, err := s.Read(t.Context(), nil); err != nil {
		testerr.Error(t, err)
	}
}

func TestServiceCanCloseItsPoolWhileRunsAreHeld(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 4} {
		t.Run(fmt.Sprint("MaxOpenConns=", size), func(t *testing.T) {
			t.Parallel()
			keepsConnection := size > 1
			backendtest.ClosedPool(t, keepsConnection, func(t *testing.T) func() backendtest.Service {
				o := freshOptions(t)
				return func() backendtest.Service {
					db := serviceDB(t, o["url"].(string))
					db.SetMaxOpenConns(size)
					plugin := storekit.Plugin{InProcess: FromDB(db), Namespace: "default", Config: map[string]any{"table": o["table"]}}
					return backendtest.Service{Plugin: plugin, Ping: db.PingContext, Close: func() { db.Close() }}
				}
			})
		})
	}
}
