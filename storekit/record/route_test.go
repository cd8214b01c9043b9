package record

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

type (
	connectedKey struct{}
	pollKey      struct{}
)

// queueingStore is a router whose first step with a lock timeout waits 2 s for a connection, and
// whose Close takes an hour.
type queueingStore struct {
	*lockedStore
	router      // nil; supplies the methods that no test calls
	queue       sync.Once
	readWasPoll bool
	routed      int // calls of RouteClaims
}

func (s *queueingStore) OnConnected(ctx context.Context, connected func()) context.Context {
	return context.WithValue(ctx, connectedKey{}, connected)
}

func (s *queueingStore) AsPoll(ctx context.Context) context.Context {
	return context.WithValue(ctx, pollKey{}, true)
}

func (s *queueingStore) RouteClaims(
	ctx context.Context, qs []store.ClaimRequest, evaluate evaluator[store.ClaimRequest, store.ClaimAnswer],
) []store.Result[store.ClaimAnswer] {
	s.routed++
	return evaluate(ctx, qs)
}

func (s *queueingStore) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	if connected, ok := ctx.Value(connectedKey{}).(func()); ok {
		s.queue.Do(func() { time.Sleep(2 * time.Second) })
		connected()
	} else if len(lock) > 2 { // one claim locks two keys: its job and its id
		panic("the step of a batch does not ask when it is connected")
	}
	return s.lockedStore.Step(ctx, lock, read, decide)
}

func (s *queueingStore) Read(ctx context.Context, ranges []Range) ([]Record, int64, error) {
	s.readWasPoll = ctx.Value(pollKey{}) != nil
	return s.lockedStore.Read(ctx, ranges)
}

func (s *queueingStore) Close() error {
	time.Sleep(time.Hour)
	return nil
}

func withQueueingStore(t *testing.T, test func(*testing.T, *queueingStore, *backend)) {
	synctest.Test(t, func(t *testing.T) {
		s := &queueingStore{lockedStore: &lockedStore{memory: newMemory(noon), key: "job.n.locked"}}
		test(t, s, open(t, s, "n"))
	})
}

func TestQueuedBatchIsSplitAtHeldLock(t *testing.T) {
	withQueueingStore(t, func(t *testing.T, _ *queueingStore, b *backend) {
		r := b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("free", noon), newClaim("locked", noon)})
		if r[0].Err != nil || !errors.Is(r[1].Err, ErrHeld) {
			t.Errorf("got %+v; want only the locked job to fail", r)
		}
	})
}

func TestOnlyPollsGoAheadOfClaims(t *testing.T) {
	withQueueingStore(t, func(t *testing.T, s *queueingStore, b *backend) {
		if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || !s.readWasPoll {
			t.Errorf("Unfinished: error %v, poll %t; want a poll", err, s.readWasPoll)
		}
		if _, err := b.Jobs(t.Context(), store.JobsRequest{Limit: 1}); err != nil || s.readWasPoll {
			t.Errorf("Jobs: error %v, poll %t; want no poll", err, s.readWasPoll)
		}
	})
}

func TestCloseOfRouterEndsWithItsContext(t *testing.T) {
	withQueueingStore(t, func(t *testing.T, _ *queueingStore, b *backend) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v; want the context's error", err)
		}
		time.Sleep(time.Hour) // for the store's Close to return
	})
}

func TestTimeInQueueDoesNotSplitBatch(t *testing.T) {
	withQueueingStore(t, func(t *testing.T, s *queueingStore, b *backend) {
		s.steps.Store(0)
		wantGrants(t, b, "a", "b")
		if s.steps.Load() != 1 || s.routed != 1 || len(s.lock) != 4 {
			t.Errorf("%d steps in %d routed calls, and the last locked %q; want one step for both jobs", s.steps.Load(), s.routed, s.lock)
		}
	})
}
