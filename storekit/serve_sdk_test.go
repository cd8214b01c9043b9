package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// batching is a backend with native batches.
type batching struct {
	*fake
	sizes chan int
	wrong func([]store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer]
}

func (b *batching) ClaimBatch(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	b.sizes <- len(reqs)
	out := make([]store.Result[store.ClaimAnswer], len(reqs))
	for i, r := range reqs {
		out[i].Answer, out[i].Err = b.Claim(ctx, r)
	}
	if b.wrong != nil {
		return b.wrong(out)
	}
	return out
}

func newBatching(t testing.TB) *batching {
	return &batching{fake: newFake(Env{Logger: testLogger(t)}).(*fake), sizes: make(chan int, 1000)}
}

// The host validates the configuration first, but a host in another language may not.
func TestSDKValidatesConfiguration(t *testing.T) {
	s := newServer(newFake(Env{Logger: testLogger(t)}), slog.New(slog.DiscardHandler))
	resp, err := s.Configure(t.Context(), &pb.ConfigureRequest{Config: []byte(`{"poolSize":77}`)})
	if e := resp.GetError(); err != nil || e.GetClass() != pb.ErrorClass_ERROR_CLASS_INVALID || !strings.Contains(e.GetMessage(), "poolSize") {
		t.Errorf("%v, %v; want ERROR_CLASS_INVALID for poolSize", resp, err)
	}
}

// batchesOnly is a backend whose batch methods fail with their own names.
type batchesOnly struct{ Backend }

var _ interface {
	ClaimBatcher
	HeartbeatBatcher
	FinishBatcher
} = batchesOnly{}

func (batchesOnly) ClaimBatch(_ context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return wire.AllFailed[store.ClaimAnswer](len(reqs), errors.New("ClaimBatch"))
}

func (batchesOnly) HeartbeatBatch(_ context.Context, reqs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return wire.AllFailed[store.HeartbeatAnswer](len(reqs), errors.New("HeartbeatBatch"))
}

func (batchesOnly) FinishBatch(_ context.Context, reqs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return wire.AllFailed[store.FinishAnswer](len(reqs), errors.New("FinishBatch"))
}

// Package server repeats the batcher interfaces, so the compiler does not notice if they differ.
func TestBatcherInterfacesAreUsed(t *testing.T) {
	c := serving(t, batchesOnly{newFake(Env{Logger: testLogger(t)})})
	_, err := c.Claim(t.Context(), claim("a"))
	wantErrorText(t, err, "ClaimBatch")
	_, err = c.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "a", Slot: 1, Token: 1, Lease: time.Minute})
	wantErrorText(t, err, "HeartbeatBatch")
	_, err = c.Finish(t.Context(), store.FinishRequest{Job: "a", Slot: 1, Token: 1, Outcome: store.OutcomeSuccess})
	wantErrorText(t, err, "FinishBatch")
}

func TestBackendReturnsAnotherNumberOfResults(t *testing.T) {
	b := newBatching(t)
	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] { return append(r, r...) }
	c := serving(t, b)
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "2 results for 1 requests") {
		t.Errorf("Claim: %v; want ErrUnknown with the number of results", err)
	}

	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] { panic("batch of doom") }
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "batch of doom") {
		t.Errorf("Claim: %v; want ErrUnknown with the panic's value", err)
	}
}

func TestConcurrentClaimsAreBatched(t *testing.T) {
	b := newBatching(t)
	c := serving(t, b)

	const callers = 300
	var won atomic.Int32
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			a, err := c.Claim(t.Context(), claim(fmt.Sprint("job ", i%100)))
			if err != nil {
				t.Error(err)
			}
			if a.Verdict == store.VerdictWon {
				won.Add(1)
			}
		})
	}
	wg.Wait()

	close(b.sizes)
	calls, items := 0, 0
	for n := range b.sizes {
		calls++
		items += n
	}
	if items != callers || won.Load() != 100 {
		t.Errorf("%d items arrived, %d won; want %d and 100", items, won.Load(), callers)
	}
	if calls > callers/2 {
		t.Errorf("%d calls for %d requests: they were not batched", calls, callers)
	}
	t.Logf("%d requests in %d calls", items, calls)
}

// longHistory has many attempts with long errors.
type longHistory struct{ *fake }

func (longHistory) History(_ context.Context, r store.HistoryRequest) (store.HistoryAnswer, error) {
	a := store.HistoryAnswer{Next: "more\xff\x00"}
	for i := range r.Limit {
		a.Attempts = append(a.Attempts, store.Attempt{Attempt: i + 1, Status: store.StatusFailed, Error: strings.Repeat("é", store.MaxErrorLength)})
	}
	return a, nil
}

func TestHistoryThatDoesNotFitIsCutShorter(t *testing.T) {
	c := serving(t, longHistory{newFake(Env{Logger: testLogger(t)}).(*fake)})
	a, err := c.History(t.Context(), store.HistoryRequest{Job: "a", Limit: store.MaxHistory})
	if err != nil {
		t.Fatal(err)
	}
	if n := len(a.Attempts); n < 1000 || n >= store.MaxHistory || a.Next != "more\xff\x00" {
		t.Errorf("%d attempts, next %q", n, a.Next)
	}
}

// Each request in a caller's batch gets its own result, for any batch size and with concurrent
// callers.
func TestBatchesOfCallers(t *testing.T) {
	b := newBatching(t)
	batches := serving(t, b).Batches()
	var wg sync.WaitGroup
	for _, n := range []int{0, 1, 2, 64, 100, batch.MaxCallSize, 3*batch.MaxCallSize + 1} {
		wg.Go(func() {
			reqs := make([]store.ClaimRequest, n)
			want := make([]string, n)
			for i := range reqs {
				name := fmt.Sprintf("<%d of %d>", i, n)
				reqs[i] = claim(name)
				switch {
				case i == 70:
					reqs[i].MaxAttempts = 0
					want[i] = "max attempts is 0"
				case i%2 == 0:
					reqs[i].Job = "error:" + name
					want[i] = name
				}
			}

			results := batches.Claim(t.Context(), reqs)
			if len(results) != n {
				t.Errorf("%d results for %d requests", len(results), n)
				return
			}
			for i, r := range results {
				if (want[i] == "") != (r.Answer.Verdict == store.VerdictWon) || !strings.Contains(fmt.Sprint(r.Err), want[i]) {
					t.Errorf("result %d of %d is %+v; want the error %q", i, n, r, want[i])
				}
			}
		})
	}
	wg.Wait()

	for len(b.sizes) > 0 {
		if n := <-b.sizes; n > batch.MaxCallSize {
			t.Errorf("a call of %d claims; want at most %d", n, batch.MaxCallSize)
		}
	}
}

// The parts of a split batch share one deadline. Parts that remain after it are not sent.
func TestSplitBatchSharesDeadline(t *testing.T) {
	b, release := newBatching(t), make(chan struct{})
	defer close(release)
	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] {
		<-release
		return r
	}
	c, err := Open(t.Context(), Plugin{InProcess: func(Env) Backend { return b }, CallTimeout: 100 * time.Millisecond, Logger: testLogger(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })

	results := c.Batches().Claim(t.Context(), []store.ClaimRequest{claim("a"), {}, claim("b")})
	if !errors.Is(results[1].Err, store.ErrInvalid) || !errors.Is(results[2].Err, store.ErrNotApplied) {
		t.Errorf("the invalid request: %v; the next request: %v", results[1].Err, results[2].Err)
	}
}
