package redisstore

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// occupy simulates a call of p that hangs until release is called.
func occupy(t *testing.T, p *pool) (release func()) {
	t.Helper()
	started := make(chan struct{})
	stop := make(chan struct{})
	done := make(chan error, 1)
	go func() {
		done <- p.use(t.Context(), func(route) error {
			close(started)
			<-stop
			return nil
		})
	}()

	select {
	case <-started:
	case err := <-done:
		testerr.Fatal(t, err)
	}
	return func() {
		close(stop)
		<-done
	}
}

// A read of many control records must leave the connections for heartbeats free, and a read of one
// record must not wait behind claims.
func TestControlReadsChoosePoolBySize(t *testing.T) {
	b := open(t, fresh(t).with(options{"poolSize": 1, "callTimeout": "1m"}))
	many := make([]string, itemsPerCall+1)
	for i := range many {
		many[i] = fmt.Sprint("key", i)
	}

	for busy, keys := range map[*pool][]string{b.pools.updates: many, b.pools.claims: many[:1]} {
		release := occupy(t, busy)
		if err := getError(b, keys...); err != nil {
			t.Errorf("a read of %d records while the other pool is busy: %v", len(keys), err)
		}
		release()
	}
}

func TestRecallsDoNotWaitBehindClaims(t *testing.T) {
	b := open(t, fresh(t).with(options{"callTimeout": "1m"}))
	mustClaim(t, b, claimNow("j"), store.VerdictWon)
	for range b.settings.poolSize - 1 { // simulates claims that hang
		defer occupy(t, b.pools.claims)()
	}

	ctx, cancel := contextIn(t, 50*time.Millisecond)
	defer cancel()
	if _, err := b.Claim(ctx, claimNow("other")); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a claim while only the reserved connection is free: %v; want ErrNotApplied", err)
	}
	if a, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(a.Runs) != 1 {
		t.Errorf("a recall while claims hang: %+v, %v; want one run", a, err)
	}
}
