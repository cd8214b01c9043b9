package storekit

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
)

// sender records the batches of a lane. Each takes a second, or until its context
// ends.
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

func (l *lane[R, A]) askOne(ctx context.Context, req R) store.Result[A] {
	results, left := l.ask(ctx, []R{req})
	if left != nil {
		return store.Result[A]{Err: left}
	}
	return results[0]
}

func TestLaneBatchesWhileCallsAreInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		l := newLane(t.Context(), s.send)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var wg sync.WaitGroup
		begin := time.Now()
		for i := range laneCalls + 2*laneBatch {
			wg.Go(func() {
				r := l.askOne(ctx, i)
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
		// The first ones alone and at once, then the others together.
		slices.Sort(sizes)
		if n := len(sizes); n > 5 || sizes[0] != 1 || sizes[1] != 1 || sizes[n-1] > laneBatch {
			t.Errorf("batches of %v; want 1, 1 and as few as may be, of at most %d", sizes, laneBatch)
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

// An eager lane has a third call under way, but not in a burst.
func TestLaneIsEager(t *testing.T) {
	for size, want := range map[int]int{1: laneCalls + 1, laneBatch / 4: laneCalls + 1, laneBatch / 2: laneCalls, laneBatch: laneCalls} {
		synctest.Test(t, func(t *testing.T) {
			var s sender
			l := newLane(t.Context(), s.send)
			l.eager = true
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var wg sync.WaitGroup
			for range 2 * laneCalls {
				wg.Go(func() { l.ask(ctx, make([]int, size)) })
				synctest.Wait()
			}
			s.mu.Lock()
			if len(s.batches) != want {
				t.Errorf("callers with %d requests each: %d calls at once; want %d", size, len(s.batches), want)
			}
			s.mu.Unlock()
			wg.Wait()
		})
	}
}

// Calls of a lane that gathers wait for company, once, and not when there is enough of it.
func TestLaneGathers(t *testing.T) {
	for name, test := range map[string]struct {
		requests int
		apart    time.Duration
		calls    int
		took     time.Duration
	}{
		"alone":                {1, 0, 1, time.Second + finishGather},
		"one after the other":  {5, finishGather / 5, 1, time.Second + finishGather},
		"more than go at once": {2 * laneCalls * laneBatch, 0, 2 * laneCalls, 2*time.Second + finishGather},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s sender
				l := newLane(t.Context(), s.send)
				l.gather = finishGather
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				var wg sync.WaitGroup
				begin := time.Now()
				for i := range test.requests {
					wg.Go(func() {
						if r := l.askOne(ctx, i); r.Err != nil {
							t.Error(r.Err)
						}
					})
					synctest.Wait() // the lane looks before the next one comes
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

// A burst is waited for longer, and goes in one call; a few, and callers with one request each, are none.
func TestLaneGathersABurst(t *testing.T) {
	for name, test := range map[string]struct {
		callers, each int
		waits         time.Duration
	}{
		"a few":    {1, laneBurst - 1, finishGather},
		"one each": {2 * laneSplit, 1, finishGather},
		"a burst":  {laneSplit, 2, laneWaits * finishGather},
		"full":     {1, laneBatch, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var s sender
			l := newLane(t.Context(), s.send)
			l.gather = finishGather
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var wg sync.WaitGroup
			begin := time.Now()
			for range test.callers {
				wg.Go(func() { l.ask(ctx, make([]int, test.each)) })
			}
			wg.Wait()
			if waited := time.Since(begin) - time.Second; len(s.batches) != 1 || waited != test.waits {
				t.Errorf("%s: %d calls after %v; want one after %v", name, len(s.batches), waited, test.waits)
			}
		})
	}
}

// Callers that ask again and again keep both calls busy: none goes alone and leaves the
// others behind, and none takes all along.
func TestLaneSharesCallersOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		l := newLane(t.Context(), s.send)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		const callers, rounds = 4 * laneSplit, 50
		var wg sync.WaitGroup
		for range callers {
			wg.Go(func() {
				for i := range rounds {
					if r := l.askOne(ctx, i); r.Err != nil {
						t.Error(r.Err)
					}
				}
			})
		}
		wg.Wait()
		// Goroutines are not woken in one go: a call may take a few more or fewer.
		if most := 2 * rounds * laneCalls; len(s.batches) > most {
			t.Errorf("%d calls for %d rounds; want about %d, and at most %d", len(s.batches), rounds, rounds*laneCalls, most)
		}
		for _, b := range s.batches {
			if len(b) > callers*3/4 {
				t.Fatalf("%d of %d callers went in one call; want about half", len(b), callers)
			}
		}
	})
}

func TestLaneCallerLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		l := newLane(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var wg sync.WaitGroup
		for i := range laneCalls { // the lane is busy for a second
			wg.Go(func() {
				if r := l.askOne(long, i); r.Err != nil {
					t.Errorf("request %d: %v", i, r.Err)
				}
			})
			synctest.Wait()
		}
		reason := errors.New("bored")
		short, cancelShort := context.WithTimeoutCause(t.Context(), 500*time.Millisecond, reason)
		defer cancelShort()
		// In the queue: surely not sent.
		r := l.askOne(short, 100)
		if left, ok := r.Err.(*leftError); !ok || left.class != store.ErrNotApplied || left.why != reason {
			t.Errorf("left in the queue: %v; want not applied", r.Err)
		}
		wg.Wait()
		for _, b := range s.batches {
			for _, req := range b {
				if req == 100 {
					t.Error("a request whose caller was told that it was not sent was sent")
				}
			}
		}

		// On the way: unknown. The call is cancelled when nobody waits for it any more.
		short, cancelShort = context.WithTimeoutCause(t.Context(), 500*time.Millisecond, reason)
		defer cancelShort()
		r = l.askOne(short, 101)
		if left, ok := r.Err.(*leftError); !ok || left.class != store.ErrUnknown {
			t.Errorf("left on the way: %v; want unknown", r.Err)
		}
		synctest.Wait()
		if s.ended != 1 {
			t.Errorf("%d calls were cancelled; want the one that nobody waits for", s.ended)
		}
	})
}

// Many callers leave the queue at once, among others that stay: those are served, and
// nothing of the others is kept or sent.
func TestLaneManyCallersLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		l := newLane(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		short, cancelShort := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancelShort()
		var wg sync.WaitGroup
		stay := func(i int) {
			wg.Go(func() {
				if r := l.askOne(long, i); r.Err != nil {
					t.Errorf("request %d, whose caller stays: %v", i, r.Err)
				}
			})
		}
		for i := range laneCalls { // the lane is busy for a second
			stay(i)
			synctest.Wait()
		}
		const many = 1000
		for i := range many {
			wg.Go(func() {
				if left, ok := l.askOne(short, -1).Err.(*leftError); !ok || left.class != store.ErrNotApplied {
					t.Error("want not applied")
				}
			})
			if i%100 == 0 {
				stay(1000 + i)
			}
		}
		time.Sleep(600 * time.Millisecond)
		l.mu.Lock()
		if kept := len(l.queue); kept > 2*many/100 {
			t.Errorf("%d requests are kept of %d whose callers left and %d whose callers stay", kept, many, many/100)
		}
		l.mu.Unlock()
		wg.Wait()
		synctest.Wait()
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.queue) != 0 || l.gone != 0 || l.aloft != 0 {
			t.Errorf("%d in the queue, %d gone, %d aloft", len(l.queue), l.gone, l.aloft)
		}
		for _, b := range s.batches {
			if slices.Contains(b, -1) {
				t.Error("a request was sent whose caller was told that it was not")
			}
		}
	})
}

func TestLaneOneCallerLeavesAnotherStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		l := newLane(t.Context(), s.send)
		long, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		short, cancelShort := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancelShort()
		var wg sync.WaitGroup
		for i := range laneCalls {
			wg.Go(func() { l.askOne(long, i) })
			synctest.Wait()
		}
		wg.Go(func() { // goes out after a second, in one batch with the next
			if left, ok := l.askOne(short, 100).Err.(*leftError); !ok || left.class != store.ErrUnknown {
				t.Error("want unknown")
			}
		})
		wg.Go(func() {
			if r := l.askOne(long, 101); r.Err != nil {
				t.Errorf("the one that stays: %v", r.Err)
			}
		})
		wg.Wait()
		if len(s.batches) != laneCalls+1 || s.ended != 0 {
			t.Errorf("batches %v, %d cancelled", s.batches, s.ended)
		}
	})
}

// A caller that leaves is told its own reason, however quickly the call ends that it leaves.
func TestLaneTellsWhyTheCallerLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLane(t.Context(), new(sender).send)
		l.flying = laneCalls // the test makes the call
		why := &timeoutError{time.Second}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Second, why)
		defer cancel()
		told := make(chan error)
		go func() { told <- l.askOne(ctx, 1).Err }()
		synctest.Wait()
		l.mu.Lock()
		w := l.queue[0]
		w.flight = &flight{waiting: 1, cancel: func() { w.result <- allFailed[string](1, context.Canceled) }}
		l.mu.Unlock()
		if got, want := (<-told).Error(), "outcome unknown: no answer within 1s"; got != want {
			t.Errorf("%s; want %s", got, want)
		}
	})
}
