package postgresstore

import (
	"fmt"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// startPooler starts PgBouncer in front of the server c.
func startPooler(t *testing.T, c *containers.Container) *containers.Container {
	t.Helper()
	ip, err := c.IP(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	containertest.Need(t, "pgbouncer")
	pooler, err := containers.Start(t.Context(), containers.Spec{
		Image: "pgbouncer", Port: 6432, Env: map[string]string{"SERVER_HOST": ip, "POSTGRES_PASSWORD": testPassword},
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() {
		if err := pooler.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})

	if err := awaitServer(t.Context(), serverURL(pooler)); err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	return pooler
}

// TestPgBouncer goes through PgBouncer, which gives each transaction another
// server connection.
func TestPgBouncer(t *testing.T) {
	tier.Slow(t, "starts a pooler")
	c := privateServer(t, "postgres-18")
	pooler := startPooler(t, c)
	through := func(t *testing.T, database, query string) (direct, pooled settings) {
		direct = settingsOn(t, serverURL(c)).withURL(t, func(u *url.URL) { u.Path = database })
		return direct, direct.withURL(t, func(u *url.URL) { u.Host, u.RawQuery = pooler.Addr(), query })
	}
	admin := newAdmin(t, settings{url: serverURL(c), schema: "public"})
	admin.exec("CREATE DATABASE strict")
	admin.exec("ALTER DATABASE strict SET default_transaction_isolation = 'serializable'")

	for name, where := range map[string]struct{ database, query string }{
		"prepared statements":    {"/postgres", ""},
		"no prepared statements": {"/postgres", "default_query_exec_mode=exec"},
		"serializable":           {"/strict", ""},
		"serializable, exec":     {"/strict", "default_query_exec_mode=exec"},
	} {
		t.Run(name, func(t *testing.T) {
			direct, pooled := through(t, where.database, where.query)
			b := open(t, pooled)
			if got := setting(b.schema.Load().description, "connection"); got != "through a pooler, no TLS" {
				t.Errorf("connection: %q", got)
			}

			exerciseAll(t, b, open(t, direct))
			backendtest.CompareControlWithModel(t, b)
			oldJobs := addOldJobs(newAdmin(t, direct), 2, 1)
			mustPrune(t, b, pruneOf(oldTime+1, oldJobs...), 0, 0)
			checkTables(newAdmin(t, direct))
			oneWinner(t, newAdmin(t, direct), func() *postgresBackend { return open(t, pooled) }, 20)
			if b.pool.unprepared.Load() {
				t.Error("the pool stopped preparing statements, although the pooler tracks them")
			}
		})
	}

	for _, query := range []string{"", "default_query_exec_mode=exec"} {
		t.Run("pauses "+query, func(t *testing.T) {
			_, pooled := through(t, "/strict", query)
			backendtest.PauseBatch(t, open(t, pooled))
		})
	}

	t.Run("model", func(t *testing.T) {
		direct, pooled := through(t, "/postgres", "")
		pooled.schema = direct.schema
		if err := newWalkOn(t, pooled, modelwalk.Params{Seed: 4711}).Run(200); err != nil {
			t.Error(err)
		}
	})

	t.Run("a statement that could not be prepared", func(t *testing.T) {
		direct, pooled := through(t, "/postgres", "")
		pooled.poolSize = 1
		b := open(t, pooled)
		for function, explicit := range map[string]bool{"a": false, "b": true} {
			b.claims.explicit.Store(explicit)
			call := func() error {
				query := "SELECT " + quoteName(direct.schema) + "." + function + "($1::int)"
				return b.claims.query(t.Context(), query, []any{1}, func(pgx.Rows) error { return nil })
			}
			if err := call(); sqlState(err) != noFunction {
				t.Errorf("in a transaction %t: %v; want no such function", explicit, err)
			}

			newAdmin(t, direct).exec("CREATE FUNCTION " + function + "(n int) RETURNS int LANGUAGE sql AS 'SELECT n'")
			if err := call(); err != nil {
				t.Errorf("in a transaction %t, after the function was created: %v", explicit, err)
			}
		}
	})

	t.Run("a service's pool as large as the session pool", func(t *testing.T) {
		direct, _ := through(t, "/postgres", "")
		checkPoolAtLimit(t, direct.withURL(t, func(u *url.URL) { u.Host = startSessionPooler(t, c).Addr() }))
	})

	t.Run("concurrent set-up", func(t *testing.T) {
		_, pooled := through(t, "/postgres", "")
		var wait sync.WaitGroup
		for i := range 10 {
			wait.Go(func() {
				mustClaim(t, open(t, pooled), claimOf(fmt.Sprint("j", i), time.Now().UnixMilli()), store.VerdictWon)
			})
		}
		wait.Wait()
	})
}

// If the server's clock differs from the local one, the server's clock decides.
func TestServersClock(t *testing.T) {
	b := open(t, settingsOn(t, serverURL(privateServer(t, "postgres-18-clock"))))
	host := time.Now().UnixMilli()
	ahead := time.Hour // the offset of that image's clock
	late := mustClaim(t, b, claimOf("j", host), store.VerdictLate)
	const margin = time.Minute
	if off := late.By - ahead; off.Abs() > margin {
		t.Errorf("late by %v; want about %v", late.By, ahead)
	}

	q := claimOf("j", host+rules.MS(ahead))
	q.MaxEarly = margin
	q.MaxLate = margin
	won := mustClaim(t, b, q, store.VerdictWon)
	if d := time.Duration(won.Now-host)*time.Millisecond - ahead; d.Abs() > margin || int64(won.Token) < won.Now {
		t.Errorf("won at %d with token %d; the server's clock shows about %d", won.Now, won.Token, q.Slot)
	}

	q.Slot += rules.MS(10 * time.Minute)
	q.ID = store.NewClaimID()
	q.MaxEarly = 10 * time.Second
	mustClaim(t, b, q, store.VerdictEarly)

	u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(u.Runs) != 1 {
		t.Fatalf("unfinished: %+v, %v; want one run", u, err)
	}
	if left := u.Runs[0].Left; left <= 0 {
		t.Errorf("Left = %v, want a positive duration", left)
	}
	if u.Now < won.Now {
		t.Errorf("Now = %d, want at least the time of the claim, %d", u.Now, won.Now)
	}
}
