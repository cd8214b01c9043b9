package redisstore

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func newLink(t *testing.T, o options) *backendtest.Link {
	return backendtest.NewLink(t, driver(t, o["url"].(string)).Options().Addr)
}

func TestPoolGrowsShrinksAndCloses(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	l := newLink(t, o)
	b := open(t, o.with(options{"url": "redis://" + l.Addr(), "poolSize": 2}))
	backendtest.Pool{Backend: b, Link: l}.GrowsShrinksAndCloses(t, 100*time.Millisecond, 3, 4) // at most twice poolSize
}

func TestOneConnectionServesAllCalls(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	l := newLink(t, o)
	l.LimitToOneConnection("-ERR max number of clients reached\r\n")
	b := open(t, o.with(options{"url": "redis://" + l.Addr()}))
	backendtest.Pool{Backend: b, Link: l}.OneConnectionServesAllCalls(t, 20*time.Millisecond)
}

func TestTimeoutKeepsConnection(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"New", "FromClient"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			o := fresh(t)
			l := newLink(t, o)
			var b *redisBackend
			if form == "New" {
				b = open(t, o.with(options{"url": "redis://" + l.Addr()}))
			} else {
				client := newServiceClient(t, redis.Options{Addr: l.Addr(), ContextTimeoutEnabled: true})
				b = openOnClient(t, client, options{"namespace": o["namespace"], "callTimeout": "5s"})
			}

			mustClaim(t, b, claimNow("keeps a connection"), store.VerdictWon)
			timeouts := backendtest.Pool{Backend: b, Link: l}.TimeoutKeepsConnection(t)
			if !errors.Is(timeouts, store.ErrUnknown) {
				t.Errorf("%v; want an unknown outcome for each claim that was sent", timeouts)
			}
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

	isIdle := func() bool {
		s := client.PoolStats()
		return s.IdleConns == s.TotalConns
	}
	backendtest.RenewsWhilePoolIsExhausted(t, b, func() func() { return exhaust(client) }, isIdle)
}

func TestFromClientResumesAfterSilentFailover(t *testing.T) {
	t.Parallel()
	o := fresh(t)
	backendtest.ResumesAfterSilentFailover(t, driver(t, o["url"].(string)).Options().Addr, func(addr string) store.Store {
		client := newServiceClient(t, redis.Options{Addr: addr, PoolSize: backendtest.IdleConnections, PoolTimeout: 100 * time.Millisecond})
		b := openOnClient(t, client, options{"namespace": o["namespace"]})
		release := exhaust(client) // fills the pool with open connections
		release()
		return b
	})
}

func TestLastClientSurvivesWhenAllFailTogether(t *testing.T) {
	clients := &clientSet{live: map[*ownConn]bool{}}
	first := &ownConn{clients: clients}
	last := &ownConn{clients: clients}
	clients.add(first)
	clients.add(last)

	for range 2 { // the batch checks, and then the pool
		if a, b := first.isBroken(&dialError{io.EOF}), last.isBroken(&dialError{io.EOF}); !a || b {
			t.Errorf("isBroken = %t and %t; want only the first client closed", a, b)
		}
	}
}
