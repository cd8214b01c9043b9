package core

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// grantingStore is a store that grants and records everything without delay.
type grantingStore struct {
	store.Store
	token atomic.Int64
}

func (o *grantingStore) Claim(context.Context, store.ClaimRequest) (store.ClaimAnswer, error) {
	return store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: store.Token(o.token.Add(1)), Left: 30 * time.Second}, nil
}

func (*grantingStore) Finish(context.Context, store.FinishRequest) (store.FinishAnswer, error) {
	return store.FinishAnswer{Recorded: true}, nil
}

// burst collects the start delays of many goroutines that are due at the same instant.
type burst struct {
	late  [1000]time.Duration // one element per goroutine, so no lock is needed
	begun sync.WaitGroup
	end   chan struct{} // closed when all have started, so that finishing does not delay the starts
}

func newBurst() *burst {
	b := &burst{end: make(chan struct{})}
	b.begun.Add(len(b.late))
	return b
}

// begin records the start of one goroutine.
func (b *burst) begin(i int, due time.Time) {
	b.late[i] = time.Since(due)
	b.begun.Done()
	<-b.end
}

// over waits for all goroutines and returns the 99th percentile of their delays, in milliseconds.
func (b *burst) over() float64 {
	b.begun.Wait()
	close(b.end)
	slices.Sort(b.late[:])
	return b.late[len(b.late)*99/100].Seconds() * 1000
}

// TestBudgetStartPrecision measures, in real time, the start delay of 1,000 jobs that share a slot,
// with no jitter and no store latency. Between the slots it measures a baseline: starting as many
// plain goroutines from a timer. It must be the first budget test to run, because a heap that has
// held 100,000 jobs behaves differently.
func TestBudgetStartPrecision(t *testing.T) {
	budget.Only(t)
	s, err := New(&grantingStore{Store: model.New(model.Options{})}, Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var current atomic.Pointer[burst]
	for i := range len(burst{}.late) {
		err := s.Add(Job{Name: fmt.Sprint("job ", i), Schedule: Every(time.Second), Timing: Timing{Jitter: Disabled, CatchUp: Disabled}, Handler: func(_ context.Context, run Run) error {
			current.Load().begin(i, run.ScheduledAt)
			return nil
		}})
		if err != nil {
			t.Fatal(err)
		}
	}
	next := func() time.Time { return time.Now().Truncate(time.Second).Add(time.Second) }
	time.Sleep(time.Until(next())) // so that all jobs are added before the first slot
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- s.Run(ctx) }()
	var jobs, bare []float64
	for range 20 {
		b := newBurst()
		current.Store(b)
		between := next().Add(time.Second / 2)
		jobs = append(jobs, b.over())
		b = newBurst()
		time.Sleep(time.Until(between))
		for i := range b.late {
			go b.begin(i, between)
		}
		bare = append(bare, b.over())
	}
	cancel()
	if err := <-stopped; err != nil {
		t.Fatal(err)
	}
	t.Logf("p99 in ms, slot by slot: %.1f; bare goroutines: %.1f", jobs, bare)
	budget.Row(t, "core", "start after the slot, 1 000 jobs due at once, p99", budget.Least(jobs), "ms", budget.AtMost(4),
		fmt.Sprintf("the best of %d slots, median %.1f; bare goroutines after a timer: %.1f, median %.1f", len(jobs), budget.Median(jobs), budget.Least(bare), budget.Median(bare)))
}
