package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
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

func claims(reqs ...store.ClaimRequest) *pb.ClaimRequest {
	p := &pb.ClaimRequest{}
	for _, r := range reqs {
		p.Claims = append(p.Claims, wire.Claim(&r))
	}
	return p
}

func TestBadItemsDoNotFailTheirNeighbours(t *testing.T) {
	bad := claim("a")
	bad.MaxAttempts = 0
	noID := wire.Claim(new(claim("b")))
	noID.Id = []byte("short")
	for name, backend := range map[string]Backend{"native": newBatching(t), "loop": newFake(Env{Logger: testLogger(t)})} {
		s := newServer(backend, slog.New(slog.DiscardHandler))
		if err := s.configure(t.Context(), settings{}); err != nil {
			t.Fatal(err)
		}
		req := claims(claim("one"), bad, claim("error:x"), claim("two"))
		req.Claims = append(req.Claims, noID, nil)
		resp, err := s.Claim(t.Context(), req)
		if err != nil || len(resp.Results) != 6 {
			t.Fatalf("%s: %d results, %v", name, len(resp.GetResults()), err)
		}
		for i, want := range []string{"", "max attempts is 0", "the store said x", "", "claim id is 5 bytes", "claim id is 0 bytes"} {
			r := resp.Results[i]
			if want == "" && r.GetAnswer().GetVerdict() != pb.Verdict_VERDICT_WON || !strings.Contains(r.GetError().GetMessage(), want) {
				t.Errorf("%s: result %d is %v; want %q", name, i, r, want)
			}
		}
	}
}

// countingBackend accepts every heartbeat, finish, pause and recall, and counts these calls.
type countingBackend struct {
	Backend
	calls int
}

func (b *countingBackend) Heartbeat(context.Context, store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	b.calls++
	return store.HeartbeatAnswer{}, nil
}

func (b *countingBackend) Finish(context.Context, store.FinishRequest) (store.FinishAnswer, error) {
	b.calls++
	return store.FinishAnswer{}, nil
}

func (b *countingBackend) Pause(context.Context, store.PauseRequest) (store.PauseAnswer, error) {
	b.calls++
	return store.PauseAnswer{}, nil
}

func (b *countingBackend) Unfinished(context.Context, store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	b.calls++
	return store.UnfinishedAnswer{}, nil
}

func (b *countingBackend) History(context.Context, store.HistoryRequest) (store.HistoryAnswer, error) {
	b.calls++
	return store.HistoryAnswer{}, nil
}

func (b *countingBackend) Jobs(context.Context, store.JobsRequest) (store.JobsAnswer, error) {
	b.calls++
	return store.JobsAnswer{}, nil
}

func TestInvalidRequestsDoNotReachTheBackend(t *testing.T) {
	b := &countingBackend{Backend: newFake(Env{Logger: testLogger(t)})}
	s := newServer(b, slog.New(slog.DiscardHandler))
	if err := s.configure(t.Context(), settings{}); err != nil {
		t.Fatal(err)
	}
	send := func(message any) (result, error) {
		switch m := message.(type) {
		case *pb.Heartbeat:
			resp, err := s.Heartbeat(t.Context(), &pb.HeartbeatRequest{Heartbeats: []*pb.Heartbeat{m}})
			return onlyResult(resp.GetResults(), err)
		case *pb.Finish:
			resp, err := s.Finish(t.Context(), &pb.FinishRequest{Finishes: []*pb.Finish{m}})
			return onlyResult(resp.GetResults(), err)
		case *pb.Pause:
			resp, err := s.Pause(t.Context(), &pb.PauseRequest{Pauses: []*pb.Pause{m}})
			return onlyResult(resp.GetResults(), err)
		default:
			resp, err := s.Recall(t.Context(), &pb.RecallRequest{Recalls: []*pb.Recall{m.(*pb.Recall)}})
			return onlyResult(resp.GetResults(), err)
		}
	}
	for _, tt := range []struct {
		name    string
		message any
		field   string // the invalid field
	}{
		{"heartbeat without a lease", &pb.Heartbeat{Job: "a", SlotMs: 1, Token: 1}, "lease"},
		{"finish without a job", &pb.Finish{SlotMs: 1, Token: 1, Outcome: pb.Outcome_OUTCOME_SUCCESS}, "job"},
		{"pause with a negative end", &pb.Pause{Job: "a", UntilMs: -1, By: "ann"}, "until"},
		{"unfinished with an empty name", wire.Unfinished(store.UnfinishedRequest{Jobs: []string{""}}), "job"},
		{"history without a limit", wire.History(store.HistoryRequest{Job: "a"}), "limit"},
		{"jobs without a limit", wire.Jobs(store.JobsRequest{}), "limit"},
		{"jobs with too many names", wire.Jobs(store.JobsRequest{Jobs: slices.Repeat([]string{"a"}, maxBatch+1)}), "jobs"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b.calls = 0
			r, err := send(tt.message)
			if err != nil {
				t.Fatal(err)
			}
			if e := r.GetError(); e.GetClass() != pb.ErrorClass_ERROR_CLASS_INVALID || e.GetField() != tt.field {
				t.Errorf("the result is %v; want ERROR_CLASS_INVALID for the field %q", r, tt.field)
			}
			if b.calls != 0 {
				t.Errorf("the backend received %d calls; want 0", b.calls)
			}
		})
	}
}

// onlyResult returns the result of a call with one request.
func onlyResult[R result](results []R, err error) (result, error) {
	if err != nil || len(results) != 1 {
		return nil, fmt.Errorf("%d results, %v; want 1 result", len(results), err)
	}
	return results[0], nil
}

func TestBackendReturnsAnotherNumberOfResults(t *testing.T) {
	b := newBatching(t)
	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] { return append(r, r...) }
	c := serving(t, b)
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "2 results for 1 requests") {
		t.Errorf("%v", err)
	}
	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] { panic("batch of doom") }
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "batch of doom") {
		t.Errorf("%v", err)
	}
}

func TestTooManyItems(t *testing.T) {
	s := newServer(newFake(Env{Logger: testLogger(t)}), slog.New(slog.DiscardHandler))
	if err := s.configure(t.Context(), settings{}); err != nil {
		t.Fatal(err)
	}
	resp, err := s.Claim(t.Context(), &pb.ClaimRequest{Claims: make([]*pb.Claim, maxBatch+1)})
	if err != nil || len(resp.Results) != maxBatch+1 || resp.Results[7].GetError().GetField() != "batch" {
		t.Errorf("%d results, %v", len(resp.GetResults()), err)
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
		calls, items = calls+1, items+n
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

func TestVerbsFailBeforeConfigureAndAfterStop(t *testing.T) {
	s := newServer(newFake(Env{Logger: testLogger(t)}), slog.New(slog.DiscardHandler))
	class := func() pb.ErrorClass {
		resp, err := s.Claim(t.Context(), claims(claim("a")))
		if err != nil {
			t.Fatal(err)
		}
		return resp.Results[0].GetError().GetClass()
	}
	if got := class(); got != pb.ErrorClass_ERROR_CLASS_NOT_APPLIED {
		t.Errorf("before Configure: %v", got)
	}
	if err := s.configure(t.Context(), settings{values: []byte(`{"poolSize":77}`)}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("a wrong configuration: %v", err)
	}
	if err := s.configure(t.Context(), settings{values: []byte(`{}`)}); err != nil {
		t.Errorf("a valid configuration after an invalid one: %v", err)
	}
	if err := s.configure(t.Context(), settings{}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("Configure twice: %v", err)
	}
	if got := class(); got != pb.ErrorClass_ERROR_CLASS_UNSPECIFIED {
		t.Errorf("after Configure: %v", got)
	}
	if h, _ := s.Health(t.Context(), nil); !h.Ready {
		t.Error("not ready")
	}
	for range 2 {
		if resp, err := s.Stop(t.Context(), &pb.StopRequest{TimeoutMs: 1000}); err != nil || resp.Error != nil {
			t.Errorf("Stop: %v, %v", resp, err)
		}
	}
	if got := class(); got != pb.ErrorClass_ERROR_CLASS_NOT_APPLIED {
		t.Errorf("after Stop: %v", got)
	}
	if h, _ := s.Health(t.Context(), nil); h.Ready {
		t.Error("ready after Stop")
	}
}

func TestStopWaitsForCallsAndThenCancelsThem(t *testing.T) {
	b := newBatching(t)
	s := newServer(b, slog.New(slog.DiscardHandler))
	if err := s.configure(t.Context(), settings{}); err != nil {
		t.Fatal(err)
	}
	answered := make(chan *pb.ClaimResponse)
	go func() {
		resp, _ := s.Claim(context.Background(), claims(claim("hang")))
		answered <- resp
	}()
	<-b.sizes // it is in flight
	begin := time.Now()
	resp, err := s.Stop(t.Context(), &pb.StopRequest{TimeoutMs: 400})
	if err != nil || resp.Error != nil {
		t.Errorf("Stop: %v, %v", resp, err)
	}
	if took := time.Since(begin); took < 200*time.Millisecond {
		t.Errorf("the call in flight was allowed %v; want half of 400ms", took)
	}
	if e := (<-answered).Results[0].GetError(); e.GetClass() != pb.ErrorClass_ERROR_CLASS_UNKNOWN {
		t.Errorf("the canceled call: %v; want ERROR_CLASS_UNKNOWN", e)
	}
}

// Each request in a caller's batch gets its own result, for any batch size and with concurrent
// callers.
func TestBatchesOfCallers(t *testing.T) {
	b := newBatching(t)
	many := serving(t, b).Batches()
	var wg sync.WaitGroup
	for _, n := range []int{0, 1, 2, 64, 100, maxCallSize, 3*maxCallSize + 1} {
		wg.Go(func() {
			reqs, want := make([]store.ClaimRequest, n), make([]string, n)
			for i := range reqs {
				name := fmt.Sprintf("<%d of %d>", i, n)
				switch reqs[i] = claim(name); {
				case i == 70:
					reqs[i].MaxAttempts, want[i] = 0, "max attempts is 0"
				case i%2 == 0:
					reqs[i].Job, want[i] = "error:"+name, name
				}
			}
			results := many.Claim(t.Context(), reqs)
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
		if n := <-b.sizes; n > maxCallSize {
			t.Errorf("a call of %d claims; want at most %d", n, maxCallSize)
		}
	}
}

// The parts of a split batch share one deadline. Parts that remain after it are not sent.
func TestSplitBatchSharesDeadline(t *testing.T) {
	b, over := newBatching(t), make(chan struct{})
	defer close(over)
	b.wrong = func(r []store.Result[store.ClaimAnswer]) []store.Result[store.ClaimAnswer] { <-over; return r }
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
