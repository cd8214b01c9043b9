package load

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// counts holds an instance's counters since it started.
type counts struct {
	Calls    map[string]int // by verb
	Verdicts map[string]int // of claims
	Failed   map[string]int // calls that returned an error, by verb
	Events   map[string]int // of the scheduler, by type
	Refused  map[string]int // heartbeats and finishes, by verb
	InFlight int            // claims, finishes and reads of jobs that await a response

	Started   int // handlers
	Takeovers int // handlers of a second or later attempt
	Recorded  int // finishes
	Holding   int // handlers of held jobs
	Cancelled int // handlers of held jobs that were canceled before shutdown

	LastWon       time.Time     // when the last grant arrived
	SlowestBeat   time.Duration // the longest latency of a heartbeat
	SlowestClaim  time.Duration
	SlowestRead   time.Duration // of the state of jobs
	SlowestFinish time.Duration
	SlowestRecall time.Duration
}

// countingStore wraps a plugin client and counts its calls.
type countingStore struct {
	*storekit.Client
	mu     sync.Mutex
	c      counts
	starts map[int64][]int32
}

func newCountingStore(c *storekit.Client) *countingStore {
	return &countingStore{Client: c, starts: map[int64][]int32{}, c: counts{
		Calls: map[string]int{}, Verdicts: map[string]int{}, Failed: map[string]int{}, Events: map[string]int{}, Refused: map[string]int{},
	}}
}

// onEvent counts a scheduler event.
func (s *countingStore) onEvent(e core.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.c.Events[strings.TrimPrefix(fmt.Sprintf("%T", e), "core.")]++
}

// callStarted counts a call and returns its start time.
func (s *countingStore) callStarted(verb string, trackInFlight bool) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.c.Calls[verb]++
	if trackInFlight {
		s.c.InFlight++
	}
	return time.Now()
}

// callEnded records the result and latency of a call. The caller must hold s.mu.
func (s *countingStore) callEnded(verb string, began time.Time, err error, trackInFlight bool, slowest *time.Duration) {
	if err != nil {
		s.c.Failed[verb]++
	}
	if trackInFlight {
		s.c.InFlight--
	}
	*slowest = max(*slowest, time.Since(began))
}

// Batches wraps the batch functions, which core uses for all writes to a plugin.
func (s *countingStore) Batches() store.Batches {
	b := s.Client.Batches()
	return store.Batches{
		Of: s,
		Claim: countBatch(s, "claim", true, &s.c.SlowestClaim, b.Claim, func(a store.ClaimAnswer) {
			s.c.Verdicts[a.Verdict.String()]++
			if a.Verdict == store.VerdictWon {
				s.c.LastWon = time.Now()
			}
		}),
		Heartbeat: countBatch(s, "heartbeat", false, &s.c.SlowestBeat, b.Heartbeat, func(a store.HeartbeatAnswer) {
			if !a.Renewed {
				s.c.Refused["heartbeat"]++
			}
		}),
		Finish: countBatch(s, "finish", true, &s.c.SlowestFinish, b.Finish, func(a store.FinishAnswer) {
			if a.Recorded {
				s.c.Recorded++
			} else {
				s.c.Refused["finish"]++
			}
		}),
	}
}

type batchVerb[Q, A any] = func(context.Context, []Q) []store.Result[A]

// countBatch wraps send to count each request of a batch as one call. onAnswer is called with s.mu
// held.
func countBatch[Q, A any](s *countingStore, verb string, trackInFlight bool, slowest *time.Duration, send batchVerb[Q, A], onAnswer func(A)) batchVerb[Q, A] {
	return func(ctx context.Context, qs []Q) []store.Result[A] {
		var began time.Time
		for range qs {
			began = s.callStarted(verb, trackInFlight)
		}
		results := send(ctx, qs)
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, r := range results {
			if s.callEnded(verb, began, r.Err, trackInFlight, slowest); r.Err == nil {
				onAnswer(r.Answer)
			}
		}
		return results
	}
}

func (s *countingStore) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	began := s.callStarted("unfinished", false)
	a, err := s.Client.Unfinished(ctx, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callEnded("unfinished", began, err, false, &s.c.SlowestRecall)
	return a, err
}

func (s *countingStore) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	began := s.callStarted("history", false)
	a, err := s.Client.History(ctx, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callEnded("history", began, err, false, new(time.Duration))
	return a, err
}

// Jobs counts each named job as one call, as Batches does for the requests of a batch.
func (s *countingStore) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	s.mu.Lock()
	s.c.Calls["job read"] += len(q.Jobs)
	s.c.InFlight++ // claims may follow the read
	s.mu.Unlock()
	began := time.Now()
	a, err := s.Client.Jobs(ctx, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callEnded("job read", began, err, true, &s.c.SlowestRead)
	return a, err
}

func (s *countingStore) GetControl(ctx context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	began := s.callStarted("control read", false)
	a, err := s.Client.GetControl(ctx, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callEnded("control read", began, err, false, new(time.Duration))
	return a, err
}

// PutControl counts each record as one call, once it is written.
func (s *countingStore) PutControl(ctx context.Context, q store.PutControlRequest) (store.PutControlAnswer, error) {
	a, err := s.Client.PutControl(ctx, q)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, written := range a.Written {
		if written {
			s.c.Calls["control write"]++
		}
	}
	return a, err
}

// recordStart counts the start of a burst job. If keep is set, it also records the start delay.
func (s *countingStore) recordStart(run core.Run, keep bool) {
	late := time.Since(run.ScheduledAt)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.c.Started++
	if run.Attempt > 1 {
		s.c.Takeovers++
	}
	if keep {
		s.starts[run.Slot] = append(s.starts[run.Slot], int32(late.Milliseconds()))
	}
}

// recordHeld counts the start of a held job, which runs until shutdown.
func (s *countingStore) recordHeld(run core.Run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.c.Holding++
	if run.Attempt > 1 {
		s.c.Takeovers++
	}
}

func (s *countingStore) recordCancel(error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.c.Cancelled++
}

func (s *countingStore) report() hostReport {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.c // copy the maps, because the report is encoded after the lock is released
	c.Calls, c.Verdicts, c.Failed = maps.Clone(c.Calls), maps.Clone(c.Verdicts), maps.Clone(c.Failed)
	c.Events, c.Refused = maps.Clone(c.Events), maps.Clone(c.Refused)
	starts := map[int64][]int32{}
	for slot, all := range s.starts {
		starts[slot] = slices.Clone(all)
	}
	return hostReport{PluginPID: s.PID(), Counts: c, Starts: starts}
}
