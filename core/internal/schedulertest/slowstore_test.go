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
	free time.Time     // when the last queued call will have been processed
	cost time.Duration // of one call
}

// turn queues a call, and waits until the call has been processed or ctx is done.
func (s *serialStore) turn(ctx context.Context) error {
	s.mu.Lock()
	if now := time.Now(); s.free.Before(now) {
		s.free = now
	}
	s.free = s.free.Add(s.cost)
	at := s.free
	s.mu.Unlock()

	select {
	case <-time.After(time.Until(at)):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *serialStore) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return callSerially(ctx, s, s.Store.Claim, q)
}

func (s *serialStore) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return callSerially(ctx, s, s.Store.Heartbeat, q)
}

func (s *serialStore) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return callSerially(ctx, s, s.Store.Finish, q)
}

// callSerially processes a call even if its caller has timed out, as real servers do.
func callSerially[Q, A any](ctx context.Context, s *serialStore, call func(context.Context, Q) (A, error), q Q) (A, error) {
	timeoutErr := s.turn(ctx)
	ans, err := call(context.WithoutCancel(ctx), q)
	if timeoutErr != nil {
		var zero A
		return zero, timeoutErr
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
