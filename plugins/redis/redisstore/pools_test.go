package redisstore

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A read of many control records must leave the connections for heartbeats free, and a read of one
// record must not wait behind claims.
func TestControlReadsChoosePoolBySize(t *testing.T) {
	b := open(t, fresh(t).with(options{"poolSize": 1, "callTimeout": "1m"}))
	many := make([]string, itemsPerCall+1)
	for i := range many {
		many[i] = fmt.Sprint("key", i)
	}
	for busy, keys := range map[*pool][]string{b.pools.updates: many, b.pools.claims: many[:1]} {
		if _, err := busy.acquire(t.Context()); err != nil {
			testerr.Fatal(t, err)
		}
		if err := getError(b, keys...); err != nil {
			t.Errorf("a read of %d records while the other pool is busy: %v", len(keys), err)
		}
		busy.release()
	}
}

func TestRecallsDoNotWaitBehindClaims(t *testing.T) {
	b := open(t, fresh(t).with(options{"callTimeout": "1m"}))
	mustClaim(t, b, claimNow("j"), store.VerdictWon)
	for range b.settings.poolSize - 1 { // simulates claims that hang
		if _, err := b.pools.claims.acquire(t.Context()); err != nil {
			testerr.Fatal(t, err)
		}
		defer b.pools.claims.release()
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
