package postgresstore

import (
	"context"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// servicePool returns a pool of one connection, so that a test sees the session that the backend
// used. The change function may be nil.
func servicePool(t *testing.T, url string, change func(*pgxpool.Config)) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	cfg.MaxConns = 1
	if change != nil {
		change(cfg)
	}

	pool, err := pgxpool.NewWithConfig(context.Background(), cfg)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func configureOn(t *testing.T, pool *pgxpool.Pool, options map[string]any) (*poolBackend, error) {
	t.Helper()
	b := FromPool(pool)(testEnv(t)).(*poolBackend)
	cfg, err := storekit.ReadConfig(b.Info().Options, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { b.Close(context.Background()) })
	return b, b.Configure(t.Context(), cfg)
}

func openOn(t *testing.T, pool *pgxpool.Pool, set settings) *poolBackend {
	t.Helper()
	b, err := configureOn(t, pool, map[string]any{"schema": set.schema, "callTimeout": "1m"})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestFromPoolLeavesSessionUnchanged(t *testing.T) {
	set := testSettings(t)
	pool := servicePool(t, set.url, func(c *pgxpool.Config) {
		c.ConnConfig.RuntimeParams["default_transaction_isolation"] = "serializable"
		c.ConnConfig.RuntimeParams["synchronous_commit"] = "off"
	})
	service := &admin{t, pool}
	const session = `SELECT pg_backend_pid() || ' ' || (SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND locktype = 'advisory')
		|| string_agg(' ' || name || '=' || setting, '' ORDER BY name) FROM pg_settings WHERE source IN ('client', 'session')`

	b := openOn(t, pool, set)
	mustClaim(t, b.postgresBackend, claimOf("first", time.Now().UnixMilli()), store.VerdictWon)
	if n := get[int](service, "SELECT count(*) FROM pg_settings WHERE source = 'session'"); n != 0 {
		t.Errorf("%d session settings remain after the set-up", n)
	}

	before := get[string](service, session)
	q := claimOf("job", time.Now().UnixMilli())
	won := mustClaim(t, b.postgresBackend, q, store.VerdictWon)
	mustFinish(t, b.postgresBackend, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeFailed}, true)
	if err := b.Close(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if after := get[string](service, session); after != before {
		t.Errorf("session = %s; want %s", after, before)
	}
}

func TestFromPoolLeavesNoTransactionAfterCancellation(t *testing.T) {
	set := testSettings(t)
	pool := servicePool(t, set.url, func(c *pgxpool.Config) { c.ConnConfig.RuntimeParams["application_name"] = set.schema })
	b := openOn(t, pool, set)
	a := newAdmin(t, set)
	b.claims.explicit.Store(true)
	q := claimOf("job", time.Now().UnixMilli())
	won := mustClaim(t, b.postgresBackend, q, store.VerdictWon)

	tx := a.hold("SELECT FROM job FOR UPDATE")
	defer tx.Rollback(context.Background())
	const sessions = "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND "
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	result := make(chan error, 1)
	go func() {
		_, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease})
		result <- err
	}()
	await.Until(t, "the heartbeat to wait for the lock", func() bool { return get[int](a, sessions+"wait_event_type = 'Lock'", set.schema) == 1 })

	cancel()
	if err := <-result; !errors.Is(err, store.ErrUnknown) {
		t.Errorf("heartbeat: %v; want an unknown outcome", err)
	}

	tx.Rollback(t.Context())
	await.Until(t, "the transaction to end", func() bool { return get[int](a, sessions+"xact_start IS NOT NULL", set.schema) == 0 })
	if got := get[int](&admin{t, pool}, "SELECT 1"); got != 1 {
		t.Errorf("the service's query returned %d", got)
	}
}

// refuseExtraConnection makes a pool's hook refuse every connection beyond MaxConns.
func refuseExtraConnection(c *pgxpool.Config) {
	var opened atomic.Int32
	c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
		if opened.Add(1) > c.MaxConns {
			return errors.New("no room")
		}
		return nil
	}
}

func TestFromPoolHeartbeatWaitsForExhaustedPool(t *testing.T) {
	set := testSettings(t)
	pool := servicePool(t, set.url, refuseExtraConnection)
	backendtest.HeartbeatWaitsForExhaustedPool(t, openOn(t, pool, set), func() func() {
		held, err := pool.Acquire(t.Context())
		if err != nil {
			testerr.Fatal(t, err)
		}
		return held.Release
	}, "all 1 connections of the pool are in use")
}

func TestFromPoolResumesAfterSilentFailover(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	var target string
	set.withURL(t, func(u *url.URL) { target = u.Host })

	backendtest.ResumesAfterSilentFailover(t, target, func(addr string) store.Store {
		proxied := set.withURL(t, func(u *url.URL) { u.Host = addr })
		pool := servicePool(t, proxied.url, func(c *pgxpool.Config) {
			c.MaxConns = backendtest.IdleConnections
			c.MinConns = backendtest.IdleConnections
			c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return true } // as after an idle second
		})
		b := openOn(t, pool, set)
		await.Until(t, "the idle connections", func() bool { return pool.Stat().IdleConns() == backendtest.IdleConnections })
		return b
	})
}

// The host times out before the backend does, so only the log can name the pool.
func TestFromPoolLogsExhaustedPool(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	pool := servicePool(t, set.url, nil)
	var log testlog.Buffer
	plugin, err := storekit.Open(t.Context(), storekit.Plugin{
		InProcess: FromPool(pool), Namespace: defaultNamespace, Config: map[string]any{"schema": set.schema},
		Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer plugin.Close()

	held, err := pool.Acquire(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer held.Release()

	const message = "the service's connection pool is exhausted"

	// Make at least three calls time out, so that a repeated message would show.
	for calls := range 1000 {
		if calls >= 3 && strings.Contains(log.String(), message) {
			break
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		plugin.Unfinished(ctx, store.UnfinishedRequest{})
		cancel()
	}

	if n := strings.Count(log.String(), message); n != 1 {
		t.Errorf("the pool was named %d times; want once:\n%s", n, log.String())
	}
}

func TestFromPoolRemovesNamespace(t *testing.T) {
	set := testSettings(t)
	pool := servicePool(t, set.url, nil)
	b := openOn(t, pool, set)
	mustClaim(t, b.postgresBackend, claimOf("job", time.Now().UnixMilli()), store.VerdictWon)

	cfg, err := storekit.ReadConfig(b.Info().Options, map[string]any{"schema": set.schema, "callTimeout": "1m"})
	if err != nil {
		t.Fatal(err)
	}
	remover := FromPool(pool)(testEnv(t)).(storekit.Remover)
	if err := remover.Remove(t.Context(), cfg); err != nil {
		testerr.Fatal(t, err)
	}
	if left := history(t, b.postgresBackend, "job"); len(left) != 0 {
		t.Errorf("%d attempts remain", len(left))
	}
}

func TestFromPoolRefusesNew2(t *testing.T) {
	set := testSettings(t)
	pool, err := pgxpool.New2(t.Context(), set.url, pgxpool.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)

	_, err = configureOn(t, pool, map[string]any{"schema": set.schema})
	expectError(t, "Configure", err, store.ErrInvalid, "pgxpool.New2", "pgxpool.NewWithConfig")
}

func TestFromPoolRefusals(t *testing.T) {
	set := testSettings(t)
	for want, c := range map[string]struct {
		pool    *pgxpool.Pool
		options map[string]any
	}{
		"the pool is nil":      {},
		"remove url, poolSize": {servicePool(t, set.url, nil), map[string]any{"url": set.url, "poolSize": 4}},
		"several hosts": {pool: servicePool(t, set.url, func(c *pgxpool.Config) {
			c.ConnConfig.Fallbacks = []*pgconn.FallbackConfig{{Host: c.ConnConfig.Host, Port: c.ConnConfig.Port + 1}} // never dialed
		})},
		"set bytea_output = hex": {pool: servicePool(t, set.url, func(c *pgxpool.Config) {
			c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
			c.ConnConfig.RuntimeParams["bytea_output"] = "escape"
		})},
		"default_transaction_read_only": {pool: servicePool(t, set.url, func(c *pgxpool.Config) {
			c.ConnConfig.RuntimeParams["default_transaction_read_only"] = "on"
		})},
	} {
		if _, err := configureOn(t, c.pool, c.options); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want an invalid configuration with %q", err, want)
		}
	}
}

func TestFromPoolWithSynchronousStandbys(t *testing.T) {
	url := serverURL(privateServer(t, "postgres-18"))
	set := settings{url: url, schema: defaultSchema}
	pool := servicePool(t, url, func(c *pgxpool.Config) { c.ConnConfig.OnNotice = RecordNotice })
	openOn(t, pool, set) // creates the schema while commits need no standby

	a := newAdmin(t, set)
	a.exec("ALTER SYSTEM SET synchronous_standby_names = 'absent'")
	a.exec("SELECT pg_reload_conf()")
	await.Until(t, "the new setting", func() bool { return get[string](a, "SHOW synchronous_standby_names") != "" })

	_, err := configureOn(t, servicePool(t, url, nil), nil)
	if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), "RecordNotice") {
		t.Errorf("without a notice handler: %v; want a refusal that names RecordNotice", err)
	}

	b := openOn(t, pool, set)
	// A commit may not wait yet, because the server applies the setting asynchronously.
	await.Until(t, "a cancelled wait for the standby", func() bool {
		result := make(chan error, 1)
		go func() {
			_, err := b.Claim(t.Context(), claimOf(store.NewClaimID().String(), time.Now().UnixMilli()))
			result <- err
		}()

		cancelled := 0
		await.Until(t, "the claim to return", func() bool {
			cancelled += get[int](a, "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '%claim_v%'")
			return len(result) > 0
		})
		if err := <-result; cancelled > 0 && !errors.Is(err, store.ErrUnknown) {
			t.Errorf("claim: %v; want an unknown outcome", err)
		}
		return cancelled > 0
	})
}
