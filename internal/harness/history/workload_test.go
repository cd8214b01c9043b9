package history_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
	"github.com/anarchon-go/anarchon/internal/harness/history/traffic"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// record runs a workload against f in virtual time and returns the history, which depends only on
// the arguments, apart from its claim IDs.
func record(t *testing.T, f flaky, kind store.Kind, length time.Duration) *history.History {
	t.Helper()
	var h *history.History
	synctest.Test(t, func(t *testing.T) {
		rec := history.NewRecorder("a test", kind)
		const lease = 100 * time.Millisecond
		base := time.Now().Add(-time.Hour).UnixMilli()
		tr := &traffic.Traffic{
			Recorder: rec, Kind: kind, History: true, Seed: f.seed, Lease: lease,
			Slot: func(i int) int64 { return base + int64(i)*1000 },
			Job:  func(part, i int) string { return fmt.Sprintf("job %d-%d", part, i) },
		}
		for process := range 4 {
			f.process = process
			tr.Stores = append(tr.Stores, f)
		}

		work, cancel := context.WithTimeout(t.Context(), length)
		defer cancel()
		var wg sync.WaitGroup
		for _, w := range tr.Workers() {
			wg.Go(func() {
				if err := w.Run(t.Context(), work); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()

		if err := tr.Settle(t.Context()); err != nil {
			t.Error(err)
		}
		h = rec.History()
		time.Sleep(time.Second) // let delayed requests arrive
	})
	return h
}

// flaky simulates one process's connection to a remote store: calls have latency, and requests and
// answers get lost.
type flaky struct {
	store.Store
	seed    uint64
	process int
	// misreports makes the store report some applied requests as not applied.
	misreports bool
}

// isSlowSeed selects every fifth seed for a slow store. Its calls take as long as leases, so that
// they all overlap.
func isSlowSeed(seed uint64) bool { return seed%5 == 4 }

var errLost = fmt.Errorf("%w: the answer was lost", store.ErrUnknown)

// newRand returns the random numbers for the call that caller starts now. Calls do not share a
// generator, because those that start together would draw from it in an unpredictable order.
func (f flaky) newRand(caller any) *rand.Rand {
	key := fmt.Appendln(nil, f.seed, f.process, caller, time.Now().UnixNano())
	return rand.New(rand.NewChaCha8(sha256.Sum256(key)))
}

// lag waits for a random number of nanoseconds, so that no two calls take effect at the same time.
func (f flaky) lag(rng *rand.Rand) {
	limit := 3 * time.Millisecond
	if isSlowSeed(f.seed) {
		limit = 100 * time.Millisecond
	}
	time.Sleep(time.Duration(rng.Int64N(int64(limit))))
}

func callUnreliably[R, A any](ctx context.Context, f flaky, rng *rand.Rand, req R, call func(context.Context, R) (A, error)) (A, error) {
	f.lag(rng)
	var none A
	switch rng.IntN(50) {
	case 0: // the request is lost
		return none, errLost
	case 1: // the request is not sent, and the caller knows that
		return none, fmt.Errorf("%w: it was not sent", store.ErrNotApplied)
	case 2: // the request arrives long after its caller timed out
		go func() {
			time.Sleep(time.Duration(rng.Int64N(int64(100 * time.Millisecond))))
			call(context.WithoutCancel(ctx), req)
		}()
		return none, errLost
	}

	a, err := call(ctx, req)
	f.lag(rng)
	switch roll := rng.IntN(40); {
	case roll < 2: // the request was applied, but its response is lost
		return none, errLost
	case roll == 2 && f.misreports:
		return none, fmt.Errorf("%w: a lie", store.ErrNotApplied)
	}
	return a, err
}

func (f flaky) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	return callUnreliably(ctx, f, f.newRand(r.Instance), r, f.Store.Claim)
}

func (f flaky) Heartbeat(ctx context.Context, r store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return callUnreliably(ctx, f, f.newRand(r.Token), r, f.Store.Heartbeat)
}

func (f flaky) Finish(ctx context.Context, r store.FinishRequest) (store.FinishAnswer, error) {
	return callUnreliably(ctx, f, f.newRand(r.Token), r, f.Store.Finish)
}

// The cost of checking a history varies by orders of magnitude, so a test that limits the cost
// would fail at random unless each seed always gave the same history.
func TestSeedDeterminesHistory(t *testing.T) {
	t.Parallel()
	timeline := func(seed uint64) (calls []string) {
		h := record(t, flaky{Store: model.New(model.Options{}), seed: seed}, store.KindLease, 2*time.Second)
		for _, o := range h.Ops {
			calls = append(calls, fmt.Sprintln(o.Call, o.Return, o.Process, o.Class, o.Claimed, o.Beaten, o.Finished))
		}
		return calls
	}

	for seed := range seedCount(5) {
		if !slices.Equal(timeline(seed), timeline(seed)) {
			t.Errorf("seed %d gave two different histories", seed)
		}
	}
}
