package schedulertest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// serialStore is a slow store that processes one call at a time.
type serialStore struct {
	store.Store
	mu   sync.Mutex
	free time.Time
	cost time.Duration
}

func (b *serialStore) turn(ctx context.Context) error {
	b.mu.Lock()
	if now := time.Now(); b.free.Before(now) {
		b.free = now
	}
	b.free = b.free.Add(b.cost)
	at := b.free
	b.mu.Unlock()

	select {
	case <-time.After(time.Until(at)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (b *serialStore) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return callSerially(ctx, b, b.Store.Claim, q)
}

func (b *serialStore) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return callSerially(ctx, b, b.Store.Heartbeat, q)
}

func (b *serialStore) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return callSerially(ctx, b, b.Store.Finish, q)
}

// callSerially processes a call even if its caller has timed out, as real servers do.
func callSerially[Q, A any](ctx context.Context, b *serialStore, verb func(context.Context, Q) (A, error), q Q) (A, error) {
	late := b.turn(ctx)
	ans, err := verb(context.WithoutCancel(ctx), q)
	if late != nil {
		var none A
		return none, late
	}
	return ans, err
}

// TestFastJobsOnASlowStore checks that the default timing does not overload a slow store. With
// short leases, heartbeats and retries would crowd out the claims.
func TestFastJobsOnASlowStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const jobs, slots = 300, 5 // including the slot at the start
		st := &serialStore{Store: coretest.NewStore(store.KindLease), cost: 5 * time.Millisecond}
		var ran atomic.Int32
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 2)

		for range cap(ended) {
			s, err := core.New(st, core.Options{Logger: discard})
			if err != nil {
				t.Fatal(err)
			}
			for i := range jobs {
				ok(t, s.Add(core.Job{Name: fmt.Sprint(i), Schedule: core.Every(10 * time.Second), Handler: func(context.Context, core.Run) error {
					ran.Add(1)
					return nil
				}}))
			}
			go func() { ended <- s.Run(ctx) }()
		}

		time.Sleep(slots*10*time.Second - time.Second)
		if got := ran.Load(); got != jobs*slots {
			t.Errorf("%d runs, want %d", got, jobs*slots)
		}

		stop()
		ok(t, errors.Join(<-ended, <-ended))
	})
}
