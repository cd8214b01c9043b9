package backendtest

import (
	"context"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// IdleConnections is the number of idle connections in the pool of [ResumesAfterSilentFailover].
const IdleConnections = 20

// ResumesAfterSilentFailover checks that a backend on a service's pool works again within 15 s after
// all connections to the server at target have become unresponsive. The function open must return
// a backend on a pool that has [IdleConnections] idle connections to addr.
func ResumesAfterSilentFailover(t *testing.T, target string, open func(addr string) store.Store) {
	t.Helper()
	proxy := newBlackhole(t, target)
	b := open(proxy.Addr())
	defer proxy.Stop() // so that the drivers close their connections promptly

	proxy.startOutage()
	proxy.endOutage()
	begin := time.Now()
	await.Success(t, "a claim after the failover", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := b.Claim(ctx, ClaimOf("job", time.Now().UnixMilli()))
		return err
	})

	took := time.Since(begin)
	t.Logf("resumed after %v", took)
	if took > 15*time.Second {
		inconclusive.Errorf(t, "calls resumed after %v; want at most 15 s", took)
	}
}
