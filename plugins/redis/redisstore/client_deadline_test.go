package redisstore

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// The service's client has no read timeout, so only the deadline of the call can end a read.
func TestFromClientFreesASilentConnection(t *testing.T) {
	tier.Nightly(t, "waits 22 s for the deadline of a call")
	t.Parallel()

	o := fresh(t)
	l := newLink(t, o)
	client := redis.NewClient(&redis.Options{Addr: l.Addr(), ReadTimeout: -1, ContextTimeoutEnabled: true})
	t.Cleanup(func() { client.Close() })
	b := openOnClient(t, client, options{"namespace": o["namespace"], "callTimeout": "2s"})

	// While it holds a run, the backend keeps a connection, and sends the next call on it.
	held := claimNow("held")
	held.Lease = 3 * time.Second
	mustClaim(t, b, held, store.VerdictWon)

	l.Silence()
	if _, err := b.Claim(t.Context(), claimNow("unanswered")); err == nil {
		t.Fatal("a claim on a silent connection succeeded")
	}

	await.Within(t, "the service's pool to have no connection in use", 2*time.Minute, func() bool {
		stats := client.PoolStats()
		return stats.IdleConns == stats.TotalConns
	})
}
