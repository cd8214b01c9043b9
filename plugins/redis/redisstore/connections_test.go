package redisstore

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// link is a proxy that counts and limits a backend's connections, and delays or drops the server's
// responses.
type link struct {
	*testproxy.Proxy
	url    string
	open   atomic.Int64
	limit  atomic.Int64 // like maxclients; 0 means no limit
	delay  atomic.Int64 // of each response, as a time.Duration
	dead   atomic.Int64 // this many of the first connections get no more responses
	frozen sync.RWMutex // responses wait while it is locked
}

func newLink(t *testing.T, o options) *link {
	t.Helper()
	target := driver(t, o["url"].(string)).Options().Addr
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &link{url: "redis://" + listener.Addr().String()}
	l.Proxy = testproxy.Serve(t, listener, func(p *testproxy.Proxy, client net.Conn) {
		n, open := int64(p.Accepted()), l.open.Add(1)
		defer l.open.Add(-1)
		if limit := l.limit.Load(); limit > 0 && open > limit {
			_, _ = io.WriteString(client, "-ERR max number of clients reached\r\n")
			return
		}
		server, err := p.Dial(target)
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			defer client.Close()
			buf := make([]byte, 64<<10)
			for size, err := server.Read(buf); err == nil; size, err = server.Read(buf) {
				time.Sleep(time.Duration(l.delay.Load()))
				l.frozen.RLock()
				if n > l.dead.Load() {
					_, _ = client.Write(buf[:size])
				}
				l.frozen.RUnlock()
			}
		}()
		_, _ = io.Copy(server, client)
	})
	return l
}

// runJobs claims, renews and finishes n jobs concurrently, and returns the errors.
func runJobs(ctx context.Context, b *Backend, n int) error {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			q := claimNow(store.NewClaimID().String())
			won, err := b.Claim(ctx, q)
			if err == nil {
				_, err = b.Heartbeat(ctx, heartbeatOf(q, won))
			}
			if err == nil {
				_, err = b.Finish(ctx, finishOf(q, won, store.OutcomeSuccess))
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

func TestPoolGrowsShrinksAndCloses(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	l := newLink(t, o)
	b := open(t, o.with(options{"url": l.url, "poolSize": 2}))
	l.delay.Store(int64(100 * time.Millisecond))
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
				if l.open.Load() >= 3 {
					grown.Store(true)
				}
			}
		})
	}
	if workers.Wait(); !grown.Load() {
		inconclusive.Fatalf(t, "%d connections while calls queued; want at least 3", l.open.Load())
	}
	if n := l.open.Load(); n > 4 {
		t.Errorf("%d connections; want at most twice poolSize, 4", n)
	}
	l.delay.Store(0)
	await.Until(t, "at most 2 connections remain while a few calls continue", func() bool {
		time.Sleep(250 * time.Millisecond)
		return runJobs(t.Context(), b, 1) == nil && l.open.Load() <= 2
	})
	await.Until(t, "unused connections close", func() bool { return l.open.Load() == 0 })
	mustClaim(t, b, claimNow("after"), store.VerdictWon)
}

func TestOneConnectionServesAllCalls(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	l := newLink(t, o)
	l.limit.Store(1)
	b := open(t, o.with(options{"url": l.url}))
	l.delay.Store(int64(20 * time.Millisecond))
	for refused := false; !refused; refused = l.Accepted() > 1 {
		if err := runJobs(t.Context(), b, 20); err != nil {
			t.Fatalf("calls failed although one connection works: %v", err)
		}
	}
}

func TestTimeoutKeepsConnection(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"New", "FromClient"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			o := fresh(t)
			l := newLink(t, o)
			var b *Backend
			if form == "New" {
				b = open(t, o.with(options{"url": l.url}))
			} else {
				client := newServiceClient(t, redis.Options{Addr: l.Addr(), ContextTimeoutEnabled: true})
				b = openOnClient(t, client, options{"namespace": o["namespace"], "callTimeout": "5s"})
			}
			claimWithin := func(timeout time.Duration) error {
				ctx, cancel := contextIn(t, timeout)
				defer cancel()
				_, err := b.Claim(ctx, claimNow(store.NewClaimID().String()))
				return err
			}
			mustClaim(t, b, claimNow("keeps a connection"), store.VerdictWon)
			unknown := 0
			for range 5 {
				if err := runJobs(t.Context(), b, 1); err != nil {
					testerr.Fatal(t, err)
				}
				l.frozen.Lock()
				err := claimWithin(50 * time.Millisecond)
				l.frozen.Unlock()
				if err == nil {
					t.Fatal("a claim succeeded without a response")
				} else if errors.Is(err, store.ErrUnknown) {
					unknown++
				}
			}
			if unknown == 0 {
				t.Error("no claim has an unknown outcome; want that for each claim that was sent")
			}
			if closed := int64(l.Accepted()) - l.open.Load(); closed > 1 { // a stalled machine can cost one
				t.Errorf("5 timeouts closed %d connections; want at most 1", closed)
			}

			l.dead.Store(int64(l.Accepted()))
			await.Success(t, "dead connections are replaced", func() error { return claimWithin(time.Second) })
		})
	}
}

// exhaust takes every free connection of the client's main pool, and returns a function that
// releases them.
func exhaust(client *redis.Client) (release func()) {
	var taken []*redis.Conn
	for len(taken) == 0 || taken[len(taken)-1].Ping(bg).Err() == nil {
		taken = append(taken, client.Conn())
	}
	return func() {
		for _, conn := range taken {
			conn.Close()
		}
	}
}

func TestFromClientRenewsWhilePoolIsExhausted(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	client := newServiceClient(t, redis.Options{
		Addr: newLink(t, o).Addr(), PoolSize: 3, PipelinePoolSize: -1, PoolTimeout: 100 * time.Millisecond, MaxRetries: -1,
	})
	b := openOnClient(t, client, options{"namespace": o["namespace"]})
	returned := func() bool { s := client.PoolStats(); return s.IdleConns == s.TotalConns }
	await.Until(t, "no connection is held without runs", returned)

	q := claimNow("job")
	q.Lease = time.Hour
	won := mustClaim(t, b, q, store.VerdictWon)
	release := exhaust(client)
	if a, err := b.Heartbeat(t.Context(), heartbeatOf(q, won)); err != nil || !a.Renewed {
		t.Errorf("the first heartbeat = %+v, %v; want the lease renewed", a, err)
	}
	mustFinish(t, b, finishOf(q, won, store.OutcomeSuccess), true)
	release()
	await.Until(t, "the connection is returned after the finish", returned)

	q = claimNow("never finished")
	q.Lease = time.Second
	mustClaim(t, b, q, store.VerdictWon)
	await.Until(t, "the connection is returned after the lease", returned)
}

func TestFromClientResumesAfterSilentFailover(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	backendtest.ResumesAfterSilentFailover(t, driver(t, o["url"].(string)).Options().Addr, func(addr string) store.Store {
		client := newServiceClient(t, redis.Options{Addr: addr, PoolSize: backendtest.IdleConnections, PoolTimeout: 100 * time.Millisecond})
		b := openOnClient(t, client, options{"namespace": o["namespace"]})
		exhaust(client)()
		return b
	})
}

func TestLastClientSurvivesWhenAllFailTogether(t *testing.T) {
	clients := &clientSet{live: map[*ownConn]bool{}}
	first, last := &ownConn{clients: clients}, &ownConn{clients: clients}
	clients.add(first)
	clients.add(last)
	for range 2 { // the batch checks, and then the pool
		if a, b := first.isBroken(&dialError{io.EOF}), last.isBroken(&dialError{io.EOF}); !a || b {
			t.Errorf("isBroken = %t and %t; want only the first client closed", a, b)
		}
	}
}
