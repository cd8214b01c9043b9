package postgresstore

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// limitedPoolSize is both the size of the service's pool and the server's limit.
const limitedPoolSize = 4

func TestFromPoolAtRoleConnectionLimit(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	a := newAdmin(t, set)
	role := a.role()
	open(t, set)
	a.exec(sqlTemplates{set.schema, storeNow}.grants(role))
	a.exec(fmt.Sprintf("ALTER ROLE %s CONNECTION LIMIT %d", quoteName(role), limitedPoolSize))
	checkPoolAtLimit(t, set.as(t, role))
}

// startSessionPooler is like startPooler, for session mode with limitedPoolSize server connections.
func startSessionPooler(t *testing.T, c *containers.Container) *containers.Container {
	pooler := startPooler(t, c)
	const script = `sed -i 's/^pool_mode.*/pool_mode = session/; s/^default_pool_size.*/default_pool_size = %d/' /etc/pgbouncer/pgbouncer.ini && kill -HUP 1`
	if out, err := pooler.Exec(t.Context(), "sh", "-c", fmt.Sprintf(script, limitedPoolSize)); err != nil {
		testerr.Fatal(t, fmt.Errorf("%w\n%s", err, out))
	}
	return pooler
}

// checkPoolAtLimit checks that the service's queries and the heartbeats succeed while a run is held,
// on a server that allows only limitedPoolSize connections. The service is idle at first, so that
// an extra connection would find room, then exhausts its pool, and finally closes it.
func checkPoolAtLimit(t *testing.T, set settings) {
	var connects atomic.Int32
	pool := servicePool(t, set.url, func(c *pgxpool.Config) {
		c.MaxConns = limitedPoolSize
		c.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			connects.Add(1)
			return nil
		}
	})

	b := openOn(t, pool, set)
	q := claimOf("job", time.Now().UnixMilli())
	q.Lease = 5 * time.Minute
	won := mustClaim(t, b, q, store.VerdictWon)

	// While it holds a run, the backend keeps one connection and exchanges it periodically; see
	// connpool.Lender.
	acquired := pool.Stat().AcquireCount()
	await.Until(t, "the kept connection to be exchanged twice", func() bool {
		return pool.Stat().AcquireCount() >= acquired+2 || connects.Load() > pool.Stat().TotalConns()
	})

	// The service exhausts its pool, so the backend tries to open an extra connection.
	ctx, stop := context.WithCancel(t.Context())
	var service sync.WaitGroup
	defer service.Wait()
	defer stop()
	for range 2 * limitedPoolSize {
		service.Go(func() {
			for ctx.Err() == nil {
				query, cancel := context.WithTimeout(context.Background(), 20*time.Second)
				_, err := pool.Exec(query, "SELECT pg_sleep(0.05)")
				cancel()
				if err != nil {
					testerr.Error(t, fmt.Errorf("a query of the service: %w", err))
					stop()
				}
			}
		})
	}

	await.Until(t, "an attempt to open the extra connection", func() bool { return connects.Load() > limitedPoolSize })
	await.Until(t, "the attempt to end", func() bool { return b.pool.extra.Stat().ConstructingConns() == 0 })
	if n := b.pool.extra.Stat().TotalConns(); n != 0 {
		t.Errorf("%d extra connections are open on a server without room; want 0", n)
	}

	beat, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease})
	if err != nil || !beat.Renewed {
		t.Errorf("heartbeat: %+v, %v; want it renewed", beat, err)
	}

	// The service closes its pool, which makes room for the extra connection.
	stop()
	service.Wait()
	go pool.Close()
	await.Until(t, "the pool to close while the run is held", func() bool { return pool.Stat().TotalConns() == 0 })

	var finish store.FinishAnswer
	await.Success(t, "a finish after the pool was closed", func() (err error) { // the server may not have room yet
		finish, err = b.Finish(t.Context(), store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeSuccess})
		return err
	})
	if !finish.Recorded {
		t.Error("the finish after the pool was closed was not recorded")
	}
}
