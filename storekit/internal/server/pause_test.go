package server

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

const pauseRoundTrip = time.Second

// slowPauser takes pauseRoundTrip for each call, even if its context ends.
type slowPauser struct{ fake }

func (slowPauser) Pause(_ context.Context, r store.PauseRequest) (store.PauseAnswer, error) {
	time.Sleep(pauseRoundTrip)
	result := pauseResult(&r)
	return result.Answer, result.Err
}

// pauseResult fails the jobs "refused" and "lost", and gives any other job its name as the reason.
func pauseResult(r *store.PauseRequest) store.Result[store.PauseAnswer] {
	switch r.Job {
	case "refused":
		return store.Result[store.PauseAnswer]{Err: store.ErrNotApplied}
	case "lost":
		return store.Result[store.PauseAnswer]{Err: store.ErrUnknown}
	}
	return store.Result[store.PauseAnswer]{Answer: store.PauseAnswer{Pause: store.Pause{Why: r.Job}}}
}

// batchingPauser is a slowPauser that records the sizes of its batches once they have ended.
type batchingPauser struct {
	slowPauser
	sizes chan int
}

func (b *batchingPauser) JoinedCalls() joining.Calls {
	return joining.Calls{Backend: b, Pause: b.pauseBatch}
}

func (b *batchingPauser) pauseBatch(_ context.Context, reqs []store.PauseRequest) []store.Result[store.PauseAnswer] {
	time.Sleep(pauseRoundTrip)
	b.sizes <- len(reqs)
	return wire.Each(reqs, pauseResult)
}

// pauseConcurrently makes one call for each job, a few microseconds apart.
func pauseConcurrently(s *Server, timeout time.Duration, jobs ...string) []*pb.PauseResult {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	results := make([]*pb.PauseResult, len(jobs))
	var calls sync.WaitGroup
	for i, job := range jobs {
		calls.Go(func() {
			time.Sleep(time.Duration(i) * time.Microsecond)
			resp, _ := s.Pause(ctx, &pb.PauseRequest{Pauses: []*pb.Pause{wire.Pause(&store.PauseRequest{Job: job, By: "kim"})}})
			results[i] = resp.Results[0]
		})
	}
	calls.Wait()
	return results
}

func expectClass(t *testing.T, r *pb.PauseResult, want pb.ErrorClass) {
	t.Helper()
	if r.GetError().GetClass() != want {
		t.Errorf("result %v; want %v", r, want)
	}
}

func TestConcurrentPausesShareABatchAndKeepTheirResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &batchingPauser{sizes: make(chan int, 100)}
		jobs := []string{"refused", "lost", ""}
		for i := range 20 {
			jobs = append(jobs, fmt.Sprint("j", i))
		}

		results := pauseConcurrently(configured(t, b), time.Minute, jobs...)
		if size := <-b.sizes; size != len(jobs)-1 {
			t.Errorf("the batch had %d pauses; want all %d valid ones", size, len(jobs)-1)
		}
		expectClass(t, results[0], pb.ErrorClass_ERROR_CLASS_NOT_APPLIED)
		expectClass(t, results[1], pb.ErrorClass_ERROR_CLASS_UNKNOWN)
		expectClass(t, results[2], pb.ErrorClass_ERROR_CLASS_INVALID)
		for i := 3; i < len(jobs); i++ {
			if why := results[i].GetAnswer().GetPause().GetWhy(); why != jobs[i] {
				t.Errorf("%s got the result %v", jobs[i], results[i])
			}
		}
	})
}

func TestPausesStayParallelWithoutBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, r := range pauseConcurrently(configured(t, slowPauser{}), pauseRoundTrip*3/2, "a", "b", "c", "d", "e") {
			if r.GetError() != nil {
				t.Errorf("%v; want an answer within one round trip", r)
			}
		}
	})
}

func TestAbandonedPauseIsUnknownOnlyIfItWasSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &batchingPauser{sizes: make(chan int, 100)}
		s := configured(t, b)
		expectClass(t, pauseConcurrently(s, pauseLinger/2, "queued")[0], pb.ErrorClass_ERROR_CLASS_NOT_APPLIED)
		expectClass(t, pauseConcurrently(s, pauseRoundTrip/2, "sent")[0], pb.ErrorClass_ERROR_CLASS_UNKNOWN)

		if _, err := s.Stop(t.Context(), &pb.StopRequest{TimeoutMs: 60_000}); err != nil {
			t.Fatal(err)
		}
		if len(b.sizes) != 1 {
			t.Fatalf("%d batches had ended when Stop returned; want 1", len(b.sizes))
		}
		if size := <-b.sizes; size != 1 {
			t.Errorf("the batch had %d pauses; want only the one that was sent", size)
		}
	})
}

// pauseRefuser overrides the Pause of a backend that joins pauses.
type pauseRefuser struct{ *batchingPauser }

func (pauseRefuser) Pause(context.Context, store.PauseRequest) (store.PauseAnswer, error) {
	return store.PauseAnswer{}, store.ErrNotApplied
}

func TestJoiningDoesNotBypassAnOverriddenPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := configured(t, pauseRefuser{&batchingPauser{sizes: make(chan int, 100)}})
		for _, r := range pauseConcurrently(s, time.Minute, "a", "b", "c") {
			expectClass(t, r, pb.ErrorClass_ERROR_CLASS_NOT_APPLIED)
		}
	})
}
