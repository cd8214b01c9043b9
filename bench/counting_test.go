package bench

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// countingStore wraps a plugin client. It counts calls by verb, the scheduler's events by type, and
// a few results. Each item of a batch counts as one call.
type countingStore struct {
	*storekit.Client
	mu     sync.Mutex
	counts map[string]int
	starts map[int64][]int32 // start delays in milliseconds, by slot
}

func newCountingStore(c *storekit.Client) *countingStore {
	return &countingStore{Client: c, counts: map[string]int{}, starts: map[int64][]int32{}}
}

func (s *countingStore) add(counter string, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[counter] += n
}

func (s *countingStore) onEvent(e core.Event) { s.add(fmt.Sprintf("%T", e), 1) }

// track counts n calls, which are in flight until done is called.
func (s *countingStore) track(verb string, n int) (done func()) {
	s.add(verb, n)
	s.add("in flight", n)
	return func() { s.add("in flight", -n) }
}

// Batches wraps the batch functions, which core uses for all writes to a plugin.
func (s *countingStore) Batches() store.Batches {
	b := s.Client.Batches()
	return store.Batches{
		Of: s,
		Claim: func(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
			defer s.track("claim", len(qs))()
			return b.Claim(ctx, qs)
		},
		Heartbeat: func(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
			s.add("heartbeat", len(qs))
			return b.Heartbeat(ctx, qs)
		},
		Finish: func(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
			defer s.track("finish", len(qs))()
			results := b.Finish(ctx, qs)
			for _, r := range results {
				if r.Err == nil && r.Answer.Recorded {
					s.add("recorded", 1)
				}
			}
			return results
		},
	}
}

func (s *countingStore) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	s.add("unfinished", 1)
	return s.Client.Unfinished(ctx, q)
}

func (s *countingStore) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	s.add("history", 1)
	return s.Client.History(ctx, q)
}

func (s *countingStore) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	defer s.track("job read", len(q.Jobs))()
	return s.Client.Jobs(ctx, q)
}

func (s *countingStore) GetControl(ctx context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	s.add("control read", 1)
	return s.Client.GetControl(ctx, q)
}

// PutControl counts each record as one call, once it is written.
func (s *countingStore) PutControl(ctx context.Context, q store.PutControlRequest) (store.PutControlAnswer, error) {
	a, err := s.Client.PutControl(ctx, q)
	for _, written := range a.Written {
		if written {
			s.add("control write", 1)
		}
	}
	return a, err
}

// recordStart counts takeovers. If keep is set, it also records the start delay.
func (s *countingStore) recordStart(run core.Run, keep bool) {
	late := time.Since(run.ScheduledAt)
	s.mu.Lock()
	defer s.mu.Unlock()
	if run.Attempt > 1 {
		s.counts["takeover"]++
	}
	if keep {
		s.starts[run.Slot] = append(s.starts[run.Slot], int32(late.Milliseconds()))
	}
}

func (s *countingStore) report(slot int64) hostReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	return hostReport{PluginPID: s.PID(), Counts: maps.Clone(s.counts), Starts: s.starts[slot]}
}
