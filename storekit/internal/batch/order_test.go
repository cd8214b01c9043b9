package batch

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// For any interleaving of submits, timeouts and responses, a request that fails with ErrNotApplied
// was not sent, every other request was sent exactly once, and the batcher retains nothing
// afterwards.
func TestBatcherErrorClassMatchesWhatWasSent(t *testing.T) {
	for seed := range uint64(40) {
		synctest.Test(t, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			var s sender
			batcher := New(t.Context(), s.send)

			const callers = 600
			classes := make([]error, callers)
			var wg sync.WaitGroup
			for i := range callers {
				// Use multiples of half a call's duration, so that many callers time out just as a
				// call ends.
				begin := time.Duration(rnd.IntN(4)) * 500 * time.Millisecond
				timeout := time.Duration(1+rnd.IntN(6)) * 500 * time.Millisecond
				wg.Go(func() {
					time.Sleep(begin)
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					defer cancel()
					switch r := batcher.submitOne(ctx, i).Err.(type) {
					case nil:
					case *AbandonedError:
						classes[i] = r.Class
					default:
						t.Errorf("caller %d got the error of the call that it abandoned: %v", i, r)
					}
				})
			}
			wg.Wait()
			synctest.Wait()

			sent := make([]int, callers)
			for _, b := range s.batches {
				for _, i := range b {
					sent[i]++
				}
			}
			for i, class := range classes {
				want := 1
				if class == store.ErrNotApplied {
					want = 0
				}
				if sent[i] != want {
					t.Errorf("seed %d: request %d was sent %d times; its caller got %v", seed, i, sent[i], class)
				}
			}

			batcher.mu.Lock()
			defer batcher.mu.Unlock()
			if len(batcher.queue)+batcher.abandoned+batcher.inFlight+batcher.senders+batcher.collecting != 0 {
				t.Errorf("seed %d: batcher is not empty: %d queued, %d abandoned, %d in flight, %d senders, %d collecting",
					seed, len(batcher.queue), batcher.abandoned, batcher.inFlight, batcher.senders, batcher.collecting)
			}
		})
	}
}

// Abandoned waiters at the back of the queue are released once the waiters before them are sent,
// even if no new request arrives.
func TestBatcherReleasesAbandonedWaiters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s sender
		batcher := New(t.Context(), s.send)
		var wg sync.WaitGroup
		submit := func(timeout time.Duration) {
			wg.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				batcher.submitOne(ctx, 0)
			})
			synctest.Wait()
		}

		for range CallsPerVerb { // the batcher is busy for a second
			submit(time.Minute)
		}
		for range minSplitSize {
			submit(time.Minute)
		}
		for range minSplitSize {
			submit(500 * time.Millisecond)
		}
		wg.Wait()
		synctest.Wait()

		batcher.mu.Lock()
		defer batcher.mu.Unlock()
		if len(batcher.queue) != 0 || batcher.abandoned != 0 {
			t.Errorf("%d requests are still queued, %d of them abandoned", len(batcher.queue), batcher.abandoned)
		}
	})
}
