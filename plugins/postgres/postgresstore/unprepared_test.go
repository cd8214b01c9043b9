package postgresstore

import (
	"context"
	"fmt"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
)

// The pooler has one server connection, so every client finds the statements of the earlier ones.
func TestPoolerWithoutPreparedStatements(t *testing.T) {
	c := privateServer(t, "postgres-18")
	pooler := startPooler(t, c)
	const script = `printf 'max_prepared_statements = 0\ndefault_pool_size = 1\n' >>/etc/pgbouncer/pgbouncer.ini; kill -HUP 1`
	if _, err := pooler.Exec(t.Context(), "sh", "-ec", script); err != nil {
		testerr.Fatal(t, err)
	}

	direct := settingsOn(t, serverURL(c))
	pooled := direct.withURL(t, func(u *url.URL) { u.Host = pooler.Addr() })
	first := open(t, pooled)

	t.Run("a second instance", func(t *testing.T) {
		second := open(t, pooled)
		exerciseAll(t, second, first)
		backendtest.CompareControlWithModel(t, second)
	})

	t.Run("set-up", func(t *testing.T) {
		cfg := config(t, map[string]any{"url": pooled.url, "schema": "other"})
		if err := Setup(t.Context(), cfg, "postgres"); err != nil {
			testerr.Error(t, err)
		}
	})

	t.Run("a borrowed pool", func(t *testing.T) {
		var err error
		for range 2 {
			pool := servicePool(t, pooled.url, func(*pgxpool.Config) {})
			_, err = configureOn(t, pool, map[string]any{"schema": pooled.schema})
		}
		expectError(t, "the second start", err, store.ErrNotApplied, "default_query_exec_mode=exec")
	})
}

// loseStatements makes the server forget the statements whose text matches the LIKE pattern, as if a
// pooler had given b another server connection. b must have one connection.
func loseStatements(t *testing.T, b *postgresBackend, pattern string) {
	t.Helper()
	script := fmt.Sprintf(`DO $$DECLARE lost text; BEGIN
		FOR lost IN SELECT name FROM pg_prepared_statements WHERE statement LIKE '%s' LOOP
			EXECUTE 'DEALLOCATE ' || lost;
		END LOOP;
		ASSERT found, 'no statement is prepared';
	END$$`, pattern)

	err := b.pool.Use(t.Context(), connpool.Bulk, func(ctx context.Context, conn *connection) error {
		_, err := conn.Exec(ctx, script)
		return err
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
}

func TestLostStatementIsResent(t *testing.T) {
	for _, isolation := range []string{"read committed", "serializable"} {
		t.Run(isolation, func(t *testing.T) {
			b := open(t, testSettings(t))
			b.pool.explicit.Store(isolation != "read committed")
			now := time.Now().UnixMilli()
			mustClaim(t, b, claimOf("first", now), store.VerdictWon)
			loseStatements(t, b, "%")

			var claims sync.WaitGroup
			for i := range 10 {
				claims.Go(func() { mustClaim(t, b, claimOf(fmt.Sprint("job", i), now), store.VerdictWon) })
			}
			claims.Wait()
		})
	}
}

func TestLostStatementDuringRemoval(t *testing.T) {
	b := open(t, testSettings(t))
	if err := b.removeNamespace(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	loseStatements(t, b, "DELETE%")
	if err := b.removeNamespace(t.Context()); err != nil {
		testerr.Error(t, err)
	}
}

// The caller has received rows of a transaction that was rolled back, so it must start over itself.
func TestLostCommitIsNotResent(t *testing.T) {
	b := open(t, testSettings(t))
	b.pool.explicit.Store(true)
	call := func() error {
		return b.claims.query(t.Context(), "SELECT $1::int", []any{1}, func(pgx.Rows) error { return nil })
	}
	if err := call(); err != nil {
		testerr.Fatal(t, err)
	}

	loseStatements(t, b, "COMMIT")
	expectError(t, "the call without its COMMIT", call(), store.ErrNotApplied, noStatement)
	if err := call(); err != nil {
		testerr.Error(t, fmt.Errorf("the next call: %w", err))
	}
}

func TestMixUpWithoutRollbackIsNotResent(t *testing.T) {
	p, err := newPool(settings{url: "postgres://127.0.0.1/never-connected"})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()

	resend := p.adaptToPooler(&pgconn.PgError{SeverityUnlocalized: "FATAL", Code: noStatement})
	if resend {
		t.Error("a call whose outcome is unknown is resent")
	}
	if !p.unprepared.Load() {
		t.Error("the pool still prepares statements")
	}
}
