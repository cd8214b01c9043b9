package batch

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
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// sender records a batcher's calls. Each call takes a second, or until its context ends.
type sender struct {
	mu      sync.Mutex
	batches [][]int
	ended   int // batches whose context ended first
}

func (s *sender) send(ctx context.Context, reqs []int) []store.Result[string] {
	s.mu.Lock()
	s.batches = append(s.batches, reqs)
	s.mu.Unlock()

	results := make([]store.Result[string], len(reqs))
	select {
	case <-time.After(time.Second):
		for i, r := range reqs {
			results[i].Answer = fmt.Sprint("answer ", r)
		}
	case <-ctx.Done():
		s.mu.Lock()
		s.ended++
		s.mu.Unlock()
		for i := range results {
			results[i].Err = ctx.Err()
		}
	}
	return results
}

func (b *Batcher[R, A]) submitOne(ctx context.Context, req R) store.Result[A] {
	results, abandoned := b.Submit(ctx, []R{req})
	if abandoned != nil {
		return store.Result[A]{Err: abandoned}
	}
	return results[0]
}

func TestBatcherBatchesWhileCallsAreInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		var wg sync.WaitGroup
		begin := time.Now()
		for i := range CallsPerVerb + 2*MaxCallSize {
			wg.Go(func() {
				r := batcher.submitOne(ctx, i)
				if r.Err != nil || r.Answer != fmt.Sprint("answer ", i) {
					t.Errorf("request %d: %+v", i, r)
				}
			})
			synctest.Wait()
		}
		wg.Wait()

		sizes := make([]int, len(s.batches))
		for i, b := range s.batches {
			sizes[i] = len(b)
		}

		// The first requests are sent individually and immediately, and the rest in one batch.
		slices.Sort(sizes)
		if len(sizes) > 5 {
			t.Errorf("batch sizes are %v; want at most 5 batches", sizes)
		}
		if sizes[0] != 1 || sizes[1] != 1 {
			t.Errorf("batch sizes are %v; want two batches of 1", sizes)
		}
		if slices.Max(sizes) > MaxCallSize {
			t.Errorf("batch sizes are %v; want at most %d each", sizes, MaxCallSize)
		}

		if took := time.Since(begin); took != 2*time.Second {
			t.Errorf("took %v; want two rounds of a second", took)
		}
		for _, b := range s.batches {
			if !slices.IsSorted(b) {
				t.Errorf("a batch is not in the order of its requests: %v", b)
			}
		}
	})
}

// An eager batcher allows a third call in flight, except during a burst.
func TestEagerBatcherAllowsThirdCall(t *testing.T) {
	for size, want := range map[int]int{1: CallsPerVerb + 1, MaxCallSize / 4: CallsPerVerb + 1, MaxCallSize / 2: CallsPerVerb, MaxCallSize: CallsPerVerb} {
		synctest.Test(t, func(t *testing.T) {
			var s sender
			batcher := New(t.Context(), s.send)
			batcher.Eager = true
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()

			var wg sync.WaitGroup
			for range 2 * CallsPerVerb {
				wg.Go(func() { batcher.Submit(ctx, make([]int, size)) })
				synctest.Wait()
			}

			s.mu.Lock()
			if len(s.batches) != want {
				t.Errorf("callers with %d requests each: %d concurrent calls; want %d", size, len(s.batches), want)
			}
			s.mu.Unlock()
			wg.Wait()
		})
	}
}

const linger = 5 * time.Millisecond

// A lingering batcher waits once for more requests, unless the batch is already full.
func TestBatcherLingers(t *testing.T) {
	for name, test := range map[string]struct {
		requests int
		apart    time.Duration
		calls    int
		took     time.Duration
	}{
		"alone":                {1, 0, 1, time.Second + linger},
		"one after the other":  {5, linger / 5, 1, time.Second + linger},
		"more than go at once": {2 * CallsPerVerb * MaxCallSize, 0, 2 * CallsPerVerb, 2*time.Second + linger},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s sender
				batcher := New(t.Context(), s.send)
				batcher.Linger = linger
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				var wg sync.WaitGroup
				begin := time.Now()
				for i := range test.requests {
					wg.Go(func() {
						if r := batcher.submitOne(ctx, i); r.Err != nil {
							t.Error(r.Err)
						}
					})
					synctest.Wait() // the batcher checks its queue before the next request arrives
					time.Sleep(test.apart)
				}
				wg.Wait()

				if took := time.Since(begin); len(s.batches) != test.calls || took > test.took {
					t.Errorf("%d calls in %v; want %d in %v", len(s.batches), took, test.calls, test.took)
				}
			})
		})
	}
}

// Callers that submit in a loop are divided evenly between the two calls: no call carries a single
// caller, and none carries all.
func TestBatcherDividesCallersEvenly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		const callers, rounds = 4 * minSplitSize, 50
		var wg sync.WaitGroup
		for range callers {
			wg.Go(func() {
				for i := range rounds {
					if r := batcher.submitOne(ctx, i); r.Err != nil {
						t.Error(r.Err)
					}
				}
			})
		}
		wg.Wait()

		// Goroutines wake at different times, so a call may carry a few more or fewer.
		if maxCalls := 2 * rounds * CallsPerVerb; len(s.batches) > maxCalls {
			t.Errorf("%d calls for %d rounds; want about %d, and at most %d", len(s.batches), rounds, rounds*CallsPerVerb, maxCalls)
		}
		for _, b := range s.batches {
			if len(b) > callers*3/4 {
				t.Fatalf("%d of %d callers were sent in one call; want about half", len(b), callers)
			}
		}
	})
}

func TestBatcherCallerTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		var wg sync.WaitGroup
		for i := range CallsPerVerb { // the batcher is busy for a second
			wg.Go(func() {
				if r := batcher.submitOne(long, i); r.Err != nil {
					t.Errorf("request %d: %v", i, r.Err)
				}
			})
			synctest.Wait()
		}

		reason := errors.New("bored")
		short, cancelShort := context.WithTimeoutCause(t.Context(), 500*time.Millisecond, reason)
		defer cancelShort()
		// A caller that gives up while queued gets ErrNotApplied.
		const abandonedRequest = 100
		r := batcher.submitOne(short, abandonedRequest)
		if abandoned, ok := r.Err.(*AbandonedError); !ok || abandoned.Class != store.ErrNotApplied || abandoned.Cause != reason {
			t.Errorf("timed out while queued: %v; want ErrNotApplied", r.Err)
		}
		wg.Wait()
		for _, b := range s.batches {
			for _, req := range b {
				if req == abandonedRequest {
					t.Error("a request was sent although its caller got ErrNotApplied")
				}
			}
		}

		// A caller that gives up in flight gets ErrUnknown. The call is canceled when no caller is
		// waiting.
		short, cancelShort = context.WithTimeoutCause(t.Context(), 500*time.Millisecond, reason)
		defer cancelShort()
		r = batcher.submitOne(short, 101)
		if abandoned, ok := r.Err.(*AbandonedError); !ok || abandoned.Class != store.ErrUnknown {
			t.Errorf("timed out in flight: %v; want ErrUnknown", r.Err)
		}
		synctest.Wait()
		if s.ended != 1 {
			t.Errorf("%d calls were canceled; want only the call that has no waiting caller", s.ended)
		}
	})
}

// When many queued callers give up together, the remaining callers are served, and the abandoned
// requests are neither kept nor sent.
func TestBatcherManyCallersTimeOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		short, cancelShort := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancelShort()

		var wg sync.WaitGroup
		stay := func(i int) {
			wg.Go(func() {
				if r := batcher.submitOne(long, i); r.Err != nil {
					t.Errorf("request %d, whose caller is still waiting: %v", i, r.Err)
				}
			})
		}
		for i := range CallsPerVerb { // the batcher is busy for a second
			stay(i)
			synctest.Wait()
		}

		const many = 1000
		const abandonedRequest = -1
		for i := range many {
			wg.Go(func() {
				if abandoned, ok := batcher.submitOne(short, abandonedRequest).Err.(*AbandonedError); !ok || abandoned.Class != store.ErrNotApplied {
					t.Error("want ErrNotApplied")
				}
			})
			if i%100 == 0 {
				stay(1000 + i)
			}
		}

		time.Sleep(600 * time.Millisecond)
		batcher.mu.Lock()
		if kept := len(batcher.queue); kept > 2*many/100 {
			t.Errorf("%d requests are still queued after %d callers timed out and %d kept waiting", kept, many, many/100)
		}
		batcher.mu.Unlock()

		wg.Wait()
		synctest.Wait()
		batcher.mu.Lock()
		defer batcher.mu.Unlock()
		if len(batcher.queue) != 0 || batcher.abandoned != 0 || batcher.inFlight != 0 {
			t.Errorf("%d in the queue, %d abandoned, %d in flight", len(batcher.queue), batcher.abandoned, batcher.inFlight)
		}
		for _, b := range s.batches {
			if slices.Contains(b, abandonedRequest) {
				t.Error("a request was sent although its caller got ErrNotApplied")
			}
		}
	})
}

func TestBatcherCallContinuesForRemainingCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		short, cancelShort := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancelShort()

		var wg sync.WaitGroup
		for i := range CallsPerVerb {
			wg.Go(func() { batcher.submitOne(long, i) })
			synctest.Wait()
		}

		wg.Go(func() { // sent after a second, in one batch with the next request
			if abandoned, ok := batcher.submitOne(short, 100).Err.(*AbandonedError); !ok || abandoned.Class != store.ErrUnknown {
				t.Error("want ErrUnknown")
			}
		})
		wg.Go(func() {
			if r := batcher.submitOne(long, 101); r.Err != nil {
				t.Errorf("the remaining caller: %v", r.Err)
			}
		})
		wg.Wait()

		if len(s.batches) != CallsPerVerb+1 || s.ended != 0 {
			t.Errorf("batches %v, %d cancelled", s.batches, s.ended)
		}
	})
}

// A caller that gives up gets its own context's cause, however quickly the canceled call returns.
func TestBatcherReturnsCallersOwnCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		batcher := New(t.Context(), new(sender).send)
		batcher.senders = CallsPerVerb // the test makes the call
		why := errors.New("no answer within 1s")
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, why)
		defer cancel()

		errc := make(chan error)
		go func() { errc <- batcher.submitOne(ctx, 1).Err }()
		synctest.Wait()

		batcher.mu.Lock()
		w := batcher.queue[0]
		w.call = &batchCall{waiting: 1, cancel: func() { w.result <- wire.AllFailed[string](1, context.Canceled) }}
		batcher.mu.Unlock()
		if got, want := (<-errc).Error(), "outcome unknown: no answer within 1s"; got != want {
			t.Errorf("%s; want %s", got, want)
		}
	})
}
