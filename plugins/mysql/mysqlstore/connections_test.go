package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// link is a proxy that counts a backend's connections, and delays or drops the server's responses.
type link struct {
	*testproxy.Proxy
	url    string
	open   atomic.Int64
	delay  atomic.Int64 // of each response, as a time.Duration
	dead   atomic.Int64 // this many of the first connections get no more responses
	frozen sync.RWMutex // responses wait while it is locked
}

func newLink(t *testing.T, url string) *link {
	t.Helper()
	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, target := &link{}, c.Addr
	l.Proxy = testproxy.Serve(t, listener, func(p *testproxy.Proxy, client net.Conn) {
		n := int64(p.Accepted())
		l.open.Add(1)
		defer l.open.Add(-1)
		server, err := p.Dial(target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			defer client.Close()
			buf := make([]byte, 1<<20)
			for size, err := server.Read(buf); err == nil; size, err = server.Read(buf) {
				time.Sleep(time.Duration(l.delay.Load()))
				l.frozen.RLock()
				if n > l.dead.Load() {
					_, _ = client.Write(buf[:size])
				}
				l.frozen.RUnlock()
			}
		}()
		for b := packet(client); b != nil; b = packet(client) {
			_, _ = server.Write(b)
		}
	})
	c.Addr = l.Addr()
	l.url = c.FormatDSN()
	return l
}

// runJobs claims, renews and finishes n jobs concurrently, and returns the errors.
func runJobs(ctx context.Context, b storekit.Backend, n int) error {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			q := claimOf(store.NewClaimID().String())
			won, err := b.Claim(ctx, q)
			if err == nil {
				_, err = b.Heartbeat(ctx, heartbeatOf(q, won))
			}
			if err == nil {
				_, err = b.Finish(ctx, finishOf(q, won))
			}
			errs[i] = err
		})
	}
	all.Wait()
	return errors.Join(errs...)
}

func heartbeatOf(q store.ClaimRequest, won store.ClaimAnswer) store.HeartbeatRequest {
	return store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Lease: q.Lease}
}

func finishOf(q store.ClaimRequest, won store.ClaimAnswer) store.FinishRequest {
	return store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeSuccess}
}

func TestPoolGrowsShrinksAndCloses(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	l := newLink(t, o["url"].(string))
	b := mustStart(t, with(o, "url", l.url, "poolSize", 4))
	l.delay.Store(int64(50 * time.Millisecond))
	var workers sync.WaitGroup
	var grown atomic.Bool
	growing, cancel := context.WithTimeout(t.Context(), await.Timeout)
	defer cancel()
	for range 12 { // each loops by itself, because the pool grows only while the queue never empties
		workers.Go(func() {
			for !grown.Load() && growing.Err() == nil {
				if err := runJobs(t.Context(), b, 1); err != nil {
					testerr.Error(t, err)
					return
				}
				if l.open.Load() >= 4 {
					grown.Store(true)
				}
			}
		})
	}
	if workers.Wait(); !grown.Load() {
		inconclusive.Fatalf(t, "%d connections while calls queued; want at least 4", l.open.Load())
	}
	if n := l.open.Load(); n > 4 {
		t.Errorf("%d connections; want at most poolSize, 4", n)
	}
	l.delay.Store(0)
	await.Until(t, "at most 2 connections remain while a few calls continue", func() bool {
		time.Sleep(250 * time.Millisecond)
		return runJobs(t.Context(), b, 1) == nil && l.open.Load() <= 2
	})
	await.Until(t, "unused connections close", func() bool { return l.open.Load() == 0 })
	checkWorks(t, b)
}

func TestOneConnectionServesAllCalls(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	url, user := o["url"].(string), "u"+o["table"].(string)
	a := newAdmin(t, url)
	a.exec("CREATE USER " + user + " IDENTIFIED BY 'one' WITH MAX_USER_CONNECTIONS 1")
	defer a.exec("DROP USER " + user)
	a.exec("GRANT ALL ON " + o["table"].(string) + " TO " + user)
	l := newLink(t, urlForUser(t, url, user, "one"))
	b := mustStart(t, with(o, "url", l.url))
	l.delay.Store(int64(10 * time.Millisecond))
	for refused := false; !refused; refused = l.Accepted() > 1 {
		if err := runJobs(t.Context(), b, 20); err != nil {
			endIfStalled(t, err)
			t.Fatalf("calls failed although one connection works: %v", err)
		}
	}
}

func TestTimeoutKeepsConnection(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"New", "FromDB"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			o := freshOptions(t)
			l := newLink(t, o["url"].(string))
			var b storekit.Backend
			if form == "New" {
				b = mustStart(t, with(o, "url", l.url))
			} else {
				db := serviceDB(t, l.url)
				db.SetMaxOpenConns(2) // the backend never keeps the only connection
				db.SetMaxIdleConns(2)
				b = mustStartOn(t, db, o)
			}
			claimWithin := func(timeout time.Duration) error {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				_, err := b.Claim(ctx, claimOf(store.NewClaimID().String()))
				return err
			}
			for range 5 {
				l.frozen.Lock()
				err := claimWithin(50 * time.Millisecond)
				l.frozen.Unlock()
				if err == nil {
					t.Fatal("a claim succeeded without a response")
				}
				checkWorks(t, b)
			}
			if closed := int64(l.Accepted()) - l.open.Load(); closed > 1 { // a stalled machine can cost one
				t.Errorf("5 timeouts closed %d connections; want at most 1", closed)
			}

			l.dead.Store(int64(l.Accepted()))
			await.Success(t, "dead connections are replaced", func() error { return claimWithin(time.Second) })
		})
	}
}

func mustStartOn(t *testing.T, db *sql.DB, o map[string]any) storekit.Backend {
	t.Helper()
	b, err := startOn(t, db, map[string]any{"table": o["table"]})
	if err != nil {
		testerr.Fatal(t, err)
	}
	return b
}

// exhaust takes every free connection of db, and returns a function that releases them.
func exhaust(t *testing.T, db *sql.DB) (release func()) {
	t.Helper()
	var taken []*sql.Conn
	for s := db.Stats(); s.InUse < s.MaxOpenConnections; s = db.Stats() {
		conn, err := db.Conn(t.Context())
		if err != nil {
			testerr.Fatal(t, err)
		}
		taken = append(taken, conn)
	}
	return func() {
		for _, conn := range taken {
			conn.Close()
		}
	}
}

func TestFromDBRenewsWhilePoolIsExhausted(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string)+unusualParameters)
	db.SetMaxOpenConns(3)
	before := sessionOf(t, db)
	b := mustStartOn(t, db, o)
	returned := func() bool { return db.Stats().InUse == 0 }
	await.Until(t, "no connection is held without runs", returned)

	q := claimOf("job")
	q.Lease = time.Hour
	won := backendtest.MustClaim(t, b, q, store.VerdictWon)
	release := exhaust(t, db)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if a, err := b.Heartbeat(ctx, heartbeatOf(q, won)); err != nil || !a.Renewed {
		t.Errorf("the first heartbeat = %+v, %v; want the lease renewed", a, err)
	}
	if a, err := b.Finish(ctx, finishOf(q, won)); err != nil || !a.Recorded {
		t.Errorf("finish = %+v, %v; want it recorded", a, err)
	}
	release()
	await.Until(t, "the connection is returned after the finish", returned)

	q = claimOf("never finished")
	q.Lease = time.Second
	backendtest.MustClaim(t, b, q, store.VerdictWon)
	await.Until(t, "the connection is returned after the lease", returned)
	checkSession(t, db, before)
}

func TestFromDBResumesAfterSilentFailover(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	c, err := mysql.ParseDSN(o["url"].(string))
	if err != nil {
		t.Fatal(err)
	}
	backendtest.ResumesAfterSilentFailover(t, c.Addr, func(addr string) store.Store {
		c.Addr = addr
		db := serviceDB(t, c.FormatDSN())
		db.SetMaxOpenConns(backendtest.IdleConnections)
		db.SetMaxIdleConns(backendtest.IdleConnections)
		b := mustStartOn(t, db, o)
		exhaust(t, db)()
		return b
	})
}

// Package record splits a batch that waits a second for a lock. A wait for a connection must not count.
func TestQueuedBatchIsNotSplit(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string))
	b := mustStartOn(t, db, o).(storekit.ClaimBatcher)
	commits := func() (n int) {
		var name string
		if err := db.QueryRow("SHOW SESSION STATUS LIKE 'Com_commit'").Scan(&name, &n); err != nil {
			testerr.Fatal(t, err)
		}
		return n
	}
	before := commits()
	time.AfterFunc(1500*time.Millisecond, exhaust(t, db))
	for _, r := range b.ClaimBatch(t.Context(), []store.ClaimRequest{claimOf("a"), claimOf("b"), claimOf("c")}) {
		if r.Err != nil {
			testerr.Fatal(t, r.Err)
		}
	}
	if n := commits() - before; n != 1 {
		t.Errorf("a batch of 3 claims took %d commits; want 1", n)
	}
}
