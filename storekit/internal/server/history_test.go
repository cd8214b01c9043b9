package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// slowHistories is a backend whose reads take a second. An answer has the job's name in Next.
type slowHistories struct {
	fake
	declinesBatches bool

	mu    sync.Mutex
	sizes []int // the number of requests in each call
}

var errDamaged = errors.New("damaged")

func (b *slowHistories) JoinedCalls() joining.Calls {
	if b.declinesBatches {
		return joining.Calls{Backend: b}
	}
	return joining.Calls{Backend: b, History: b.historyBatch}
}

func (b *slowHistories) History(ctx context.Context, r store.HistoryRequest) (store.HistoryAnswer, error) {
	result := b.historyBatch(ctx, []store.HistoryRequest{r})[0]
	return result.Answer, result.Err
}

func (b *slowHistories) historyBatch(ctx context.Context, reqs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
	b.mu.Lock()
	b.sizes = append(b.sizes, len(reqs))
	b.mu.Unlock()

	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return wire.AllFailed[store.HistoryAnswer](len(reqs), ctx.Err())
	}

	return wire.Each(reqs, func(r *store.HistoryRequest) store.Result[store.HistoryAnswer] {
		switch r.Job {
		case "panic":
			panic("in the driver")
		case "damaged":
			return store.Result[store.HistoryAnswer]{Err: errDamaged}
		}
		return store.Result[store.HistoryAnswer]{Answer: store.HistoryAnswer{Next: r.Job}}
	})
}

// startRead returns when the read is waiting. The channel receives its error.
func startRead(t *testing.T, s *Server, job string, limit int, timeout time.Duration) <-chan error {
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		a, err := s.history(ctx, store.HistoryRequest{Job: job, Limit: limit})
		if err == nil && a.Next != job {
			err = fmt.Errorf("the read of %s received the history of %s", job, a.Next)
		}
		result <- err
	}()
	synctest.Wait()
	return result
}

// startReads starts n reads that must succeed, and returns a function that waits for them.
func startReads(t *testing.T, s *Server, n, limit int) (wait func()) {
	var results []<-chan error
	for i := range n {
		results = append(results, startRead(t, s, fmt.Sprint("job-", i), limit, time.Minute))
	}
	return func() {
		for _, result := range results {
			if err := <-result; err != nil {
				t.Error(err)
			}
		}
	}
}

// unjoinedReads is how many reads are sent before the next one waits: one directly, and two batches.
const unjoinedReads = 3

func TestConcurrentHistoryReadsAreJoined(t *testing.T) {
	const reads = unjoinedReads + 2*maxJoinedReads + 5
	separate := slices.Repeat([]int{1}, reads)
	for name, c := range map[string]struct {
		declinesBatches bool
		limit           int
		want            []int
	}{
		"joined":     {limit: maxJoinedLimit, want: []int{1, 1, 1, maxJoinedReads, maxJoinedReads, 5}},
		"long pages": {limit: maxJoinedLimit + 1, want: separate},
		"declined":   {declinesBatches: true, limit: 1, want: separate},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := &slowHistories{declinesBatches: c.declinesBatches}
			startReads(t, configured(t, b), reads, c.limit)()
			if !slices.Equal(b.sizes, c.want) {
				t.Errorf("%s: the calls had %v requests, want %v", name, b.sizes, c.want)
			}
		})
	}
}

func TestJoinedHistoryReadFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, &slowHistories{})
		defer startReads(t, s, unjoinedReads, 1)()
		queued := startRead(t, s, "gives up in the queue", 1, time.Second/2)
		sent := startRead(t, s, "gives up in flight", 1, 3*time.Second/2)
		damaged := startRead(t, s, "damaged", 1, time.Minute)
		defer startReads(t, s, 5, 1)()

		for _, result := range []<-chan error{queued, sent} {
			if err := <-result; !errors.Is(err, store.ErrNotApplied) {
				t.Errorf("a read that timed out returned %v, want ErrNotApplied", err)
			}
		}
		if err := <-damaged; !errors.Is(err, errDamaged) {
			t.Errorf("the damaged job returned %v, want its own error", err)
		}
	})
}

func TestPanicInJoinedHistoryReadIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, &slowHistories{})
		defer startReads(t, s, unjoinedReads, 1)()
		if err := <-startRead(t, s, "panic", 1, time.Minute); err == nil {
			t.Error("the read succeeded")
		}
	})
}

// historyRenamer overrides the History of a backend that joins reads.
type historyRenamer struct{ *slowHistories }

func (b historyRenamer) History(ctx context.Context, r store.HistoryRequest) (store.HistoryAnswer, error) {
	r.Job = "damaged"
	return b.slowHistories.History(ctx, r)
}

func TestJoiningDoesNotBypassAnOverriddenHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, historyRenamer{&slowHistories{}})
		first := startRead(t, s, "a", 1, time.Minute)
		second := startRead(t, s, "b", 1, time.Minute)

		for _, result := range []<-chan error{first, second} {
			if err := <-result; !errors.Is(err, errDamaged) {
				t.Errorf("a read returned %v, want the error of the job that the override reads", err)
			}
		}
	})
}
