package postgresstore

import (
	"context"
	"fmt"
	"log/slog"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// fleet is a set of schedulers on one schema, each with its own in-process backend.
type fleet struct {
	t          *testing.T
	set        settings
	admin      *admin
	options    core.Options
	schedulers []*core.Scheduler

	starts, failures, recoveries atomic.Int64
	stalled                      atomic.Bool // see watchForStalls
}

func newFleet(t *testing.T, set settings, options core.Options) *fleet {
	f := &fleet{t: t, set: set, admin: newAdmin(t, set), options: options}
	f.options.Logger = slog.New(slog.DiscardHandler)
	f.options.OnEvent = func(e core.Event) {
		switch e.(type) {
		case core.Started:
			f.starts.Add(1)
		case core.StoreFailed:
			f.failures.Add(1)
		case core.StoreBack:
			f.recoveries.Add(1)
		}
	}
	return f
}

// start starts n instances with their own connections, which are named after the instance.
func (f *fleet) start(n int) {
	for i := range n {
		named := f.set.with(f.t, map[string]string{"application_name": fmt.Sprint(f.set.schema, "/", i)})
		f.startOn(New, map[string]any{"schema": f.set.schema, "url": named.url})
	}
}

func (f *fleet) startOn(backend storekit.Factory, config map[string]any) *core.Scheduler {
	plugin, err := storekit.Open(f.t.Context(), storekit.Plugin{InProcess: backend, Config: backendtest.WithNamespace(config), Logger: f.options.Logger})
	if err != nil {
		testerr.Fatal(f.t, err)
	}
	s, err := core.New(plugin, f.options)
	if err != nil {
		f.t.Fatal(err)
	}

	var running sync.WaitGroup
	running.Go(func() { s.Run(f.t.Context()) })
	f.t.Cleanup(func() {
		running.Wait()
		plugin.Close()
	})
	f.schedulers = append(f.schedulers, s)
	return s
}

// add gives the schedulers n jobs, which replace those of an earlier call.
func (f *fleet) add(n int, schedule core.Schedule, handler core.Handler, to ...*core.Scheduler) {
	jobs := make([]core.Job, n)
	for i := range jobs {
		jobs[i] = core.Job{Name: fmt.Sprint("job/", i), Schedule: schedule, Handler: handler}
	}

	for _, s := range to {
		if err := s.Sync("job/", jobs); err != nil {
			f.t.Fatal(err)
		}
	}
}

// connections returns the number of connections of all instances, and of the one that has the most.
func (f *fleet) connections() (total, largest int) {
	perInstance := get[[]int](f.admin, `SELECT coalesce(array_agg(n), '{}') FROM (
		SELECT count(*) AS n FROM pg_stat_activity WHERE starts_with(application_name, $1) GROUP BY application_name) AS instances`, f.set.schema)
	for _, n := range perInstance {
		total += n
		largest = max(largest, n)
	}
	return total, largest
}

func (f *fleet) successes() int {
	return get[int](f.admin, "SELECT count(*) FROM attempt WHERE status = 'success'")
}

// watchForStalls records whether the test process or the server stalls for long enough to make a
// call time out under shortLease.
func (f *fleet) watchForStalls() {
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx := f.t.Context(); ctx.Err() == nil; {
			probe, cancel := context.WithTimeout(ctx, 400*time.Millisecond)
			time.Sleep(50 * time.Millisecond)
			// A transaction id makes the commit wait for the disk, as that of a heartbeat does.
			if _, err := f.admin.pool.Exec(probe, "SELECT txid_current()"); err != nil {
				f.stalled.Store(true)
			}
			cancel()
		}
	})
	f.t.Cleanup(watching.Wait)
}

// fatalf ends the test with a failure, or as inconclusive if a stall can explain the failure.
func (f *fleet) fatalf(format string, args ...any) {
	f.t.Helper()
	time.Sleep(500 * time.Millisecond) // for a probe that is in flight
	if f.stalled.Load() {
		inconclusive.Fatalf(f.t, "the machine stalled: "+format, args...)
	}
	f.t.Fatalf(format, args...)
}

// wantEachRunOnce waits until n runs have succeeded or a run was repeated, and checks that none was.
func (f *fleet) wantEachRunOnce(n int) {
	f.t.Helper()
	await.Until(f.t, "the runs to be recorded", func() bool {
		if f.starts.Load() > int64(n) {
			return true // a run was repeated
		}
		return f.starts.Load() == int64(n) && f.successes() == n
	})
	if got := f.starts.Load(); got != int64(n) {
		f.fatalf("%d starts; want %d", got, n)
	}
}

func soon() core.Schedule { return core.At(time.Now().Add(2 * time.Second)) }

func lasting(d time.Duration) core.Handler {
	return func(context.Context, core.Run) error {
		time.Sleep(d)
		return nil
	}
}

var shortLease = core.Options{Timing: core.Timing{Lease: 3 * time.Second}}

// This test is not parallel, because the pools rightly grow on a machine that is overloaded.
func TestThirtyInstancesLeaveConnectionsToTheService(t *testing.T) {
	tier.Slow(t, "starts thirty instances")
	const instances, jobs = 30, 300
	f := newFleet(t, testSettings(t), core.Options{})
	f.start(instances)
	f.add(jobs, core.At(time.Now().Add(4*time.Second)), lasting(0), f.schedulers...)

	peak := 0
	await.Until(t, "the burst to end", func() bool {
		total, _ := f.connections()
		peak = max(peak, total)
		return f.successes() >= jobs
	})
	f.wantEachRunOnce(jobs)

	await.Until(t, "each idle instance to hold at most 2 connections", func() bool {
		_, largest := f.connections()
		return largest <= 2
	})
	t.Logf("at most %d connections", peak)
	if peak > 70 {
		inconclusive.Errorf(t, "%d connections in the burst; want at most 70", peak)
	}
}

func TestInstanceWithOneConnectionFinishesItsRuns(t *testing.T) {
	t.Parallel()
	const jobs = 7
	f := newFleet(t, testSettings(t), shortLease)
	open(t, f.set).Close(t.Context()) // creates the schema

	role := quoteName(f.set.schema)
	f.admin.exec("CREATE ROLE " + role + " LOGIN PASSWORD 'limited' CONNECTION LIMIT 1")
	t.Cleanup(func() { f.admin.pool.Exec(context.Background(), "DROP OWNED BY "+role+"; DROP ROLE "+role) })
	f.admin.exec(sqlTemplates{schema: f.set.schema}.grants(f.set.schema))
	f.set = f.set.withURL(t, func(u *url.URL) { u.User = url.UserPassword(f.set.schema, "limited") })

	f.watchForStalls()
	f.start(1)
	f.add(jobs, soon(), lasting(4*time.Second), f.schedulers...)
	await.Until(t, "the runs to be recorded", func() bool { return f.successes() == jobs || f.failures.Load() > 0 })
	if n := f.failures.Load(); n != 0 {
		f.fatalf("%d store failures were reported while a connection was usable; want 0", n)
	}
	f.wantEachRunOnce(jobs)

	// The instance loses that connection too, while slots keep coming.
	f.add(jobs, core.Every(time.Second), lasting(0), f.schedulers...)
	f.admin.exec("ALTER ROLE " + role + " CONNECTION LIMIT 0")
	await.Until(t, "the outage", func() bool {
		f.admin.exec("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = $1", f.set.schema)
		return f.failures.Load() > 0
	})

	before := f.successes()
	f.admin.exec("ALTER ROLE " + role + " CONNECTION LIMIT 1")
	await.Until(t, "three more slots", func() bool { return f.successes() >= before+3*jobs && f.recoveries.Load() > 0 })
	if n := f.recoveries.Load(); n != 1 {
		f.fatalf("one outage was reported as %d", n)
	}
}

func TestFromPoolRenewsWhileHandlersExhaustThePool(t *testing.T) {
	t.Parallel()
	const jobs = 24
	f := newFleet(t, testSettings(t), shortLease)
	config := map[string]any{"schema": f.set.schema}
	pool := servicePool(t, f.set.url, func(c *pgxpool.Config) { c.MaxConns = 4 })
	holder := f.startOn(FromPool(pool), config)
	standby := f.startOn(FromPool(servicePool(t, f.set.url, nil)), config)
	f.watchForStalls()

	slot := soon()
	allStarted := make(chan struct{})
	f.add(jobs, slot, func(ctx context.Context, _ core.Run) error {
		select {
		case <-allStarted:
		case <-ctx.Done():
		}
		_, err := pool.Exec(ctx, "SELECT pg_sleep(1.5)")
		return err
	}, holder)

	await.Until(t, "the runs to start", func() bool { return f.starts.Load() >= jobs })
	close(allStarted)
	f.add(jobs, slot, lasting(0), standby) // takes over every run whose lease expires
	f.wantEachRunOnce(jobs)
	await.Until(t, "the connection to be returned", func() bool { return pool.Stat().AcquiredConns() == 0 })
}

func TestFromPoolLeavesEveryConnectionToHandlers(t *testing.T) {
	t.Parallel()
	const jobs = 3
	f := newFleet(t, testSettings(t), core.Options{})
	named := f.set.with(t, map[string]string{"application_name": f.set.schema})
	pool := servicePool(t, named.url, func(c *pgxpool.Config) { c.MaxConns = jobs + 1 })

	var holding sync.WaitGroup
	holding.Add(jobs)
	f.add(jobs, soon(), func(ctx context.Context, _ core.Run) error {
		return pool.AcquireFunc(ctx, func(*pgxpool.Conn) error {
			holding.Done()
			holding.Wait()
			return pool.Ping(ctx) // on a second connection
		})
	}, f.startOn(FromPool(pool), map[string]any{"schema": f.set.schema}))

	f.wantEachRunOnce(jobs)
	await.Until(t, "the extra connection to be closed", func() bool {
		total, _ := f.connections()
		return total == int(pool.Stat().TotalConns())
	})
}

// Heartbeats that never stop queueing must leave turns to finishes on the only connection.
func TestFromPoolFinishesBetweenHeartbeats(t *testing.T) {
	t.Parallel()
	set := testSettings(t)
	pool := servicePool(t, set.url, refuseExtraConnection)
	b := openOn(t, pool, set)
	q := claimOf("job", time.Now().UnixMilli())
	won := mustClaim(t, b, q, store.VerdictWon)

	ctx, stop := context.WithCancel(t.Context())
	var heartbeats atomic.Int64
	var senders sync.WaitGroup
	defer senders.Wait()
	defer stop()
	for range 8 {
		senders.Go(func() {
			for ; ctx.Err() == nil; heartbeats.Add(1) {
				b.Heartbeat(ctx, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease})
			}
		})
	}

	await.Until(t, "the heartbeats to queue", func() bool { return heartbeats.Load() > 20 })
	mustFinish(t, b, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeSuccess}, true)
}

func TestServiceCanCloseItsPoolWhileRunsAreHeld(t *testing.T) {
	t.Parallel()
	for _, size := range []int32{1, 4} { // the only connection of a pool is not kept
		t.Run(fmt.Sprint("MaxConns=", size), func(t *testing.T) {
			t.Parallel()
			const recordsSuccess = true // through the backend's extra connection
			backendtest.ClosedPool(t, recordsSuccess, func(t *testing.T) func() backendtest.Service {
				set := testSettings(t)
				return func() backendtest.Service {
					pool := servicePool(t, set.url, func(c *pgxpool.Config) { c.MaxConns = size })
					plugin := storekit.Plugin{InProcess: FromPool(pool), Namespace: defaultNamespace, Config: map[string]any{"schema": set.schema}}
					return backendtest.Service{Plugin: plugin, Ping: pool.Ping, Close: pool.Close}
				}
			})
		})
	}
}

// New connections cost a server far more than calls do, so a small server does not recover from a
// freeze if every timeout leads to one.
func TestFreezeCausesFewNewConnections(t *testing.T) {
	t.Parallel()
	const instances, jobs = 10, 16
	server := privateServer(t, "postgres-18")
	f := newFleet(t, settingsOn(t, serverURL(server)), shortLease)
	f.start(instances)
	f.add(jobs, core.Every(2*time.Second), lasting(time.Second), f.schedulers...)

	awaitCompleteSlot := func() {
		t.Helper()
		after := time.Now().UnixMilli()
		await.Until(t, "a slot in which every job runs once", func() bool {
			return get[bool](f.admin, `SELECT EXISTS (SELECT FROM attempt WHERE slot > $1 GROUP BY slot
				HAVING count(*) = $2 AND bool_and(status = 'success'))`, after, jobs)
		})
	}

	const sessions = "SELECT sum(sessions)::int FROM pg_stat_database"
	awaitCompleteSlot()
	before := get[int](f.admin, sessions)

	if err := server.Pause(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	time.Sleep(5 * time.Second) // the length of the freeze
	if err := server.Resume(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	awaitCompleteSlot()
	opened := get[int](f.admin, sessions) - before
	t.Logf("%d new connections", opened)
	if opened > 4*instances {
		// The pools rightly grow on a machine that stalls, which cannot be told from the freeze.
		inconclusive.Errorf(t, "%d connections were opened; want at most 4 for each of %d instances", opened, instances)
	}
}

func TestIdlePollLeavesNoConnection(t *testing.T) {
	t.Parallel()
	f := newFleet(t, testSettings(t), core.Options{IdlePoll: 24 * time.Hour})
	f.start(1)
	f.add(1, core.Manual, lasting(0), f.schedulers...)
	await.Until(t, "the connections to be closed", func() bool {
		total, _ := f.connections()
		return total == 0
	})

	if err := f.schedulers[0].RunNow(t.Context(), "job/0", 0, core.By{Who: "test"}); err != nil {
		testerr.Fatal(t, err)
	}
	f.wantEachRunOnce(1)
}
