package schedulertest

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// perJobStore is a store whose behaviour for a claim is selected by the job's name.
type perJobStore struct {
	store.Store
	mu   sync.Mutex    // serializes the claims that must block each other
	over chan struct{} // closed at the end of the test, to release the claims that are stuck
}

// claimBehaviours are the first words of the jobs' names. Only the first grantingBehaviours let a job run.
var claimBehaviours = []string{"well", "locked", "slow", "refused", "panics", "leaves", "hangs", "sticks"}

const grantingBehaviours = 3

func (s *perJobStore) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	var behaviour string
	fmt.Sscan(req.Job, &behaviour)
	switch behaviour {
	case "locked":
		s.mu.Lock()
		defer s.mu.Unlock()
		time.Sleep(100 * time.Microsecond)
	case "slow":
		time.Sleep(100 * time.Millisecond)
	case "refused":
		return store.ClaimAnswer{}, store.ErrNotApplied
	case "panics":
		panic("a bug in the store")
	case "leaves":
		runtime.Goexit()
	case "hangs":
		<-ctx.Done()
		return store.ClaimAnswer{}, ctx.Err()
	case "sticks":
		<-s.over
		return store.ClaimAnswer{}, errors.New("much too late")
	}
	return s.Store.Claim(ctx, req)
}

// TestBurstOnAMisbehavingStore makes many jobs due together, in real time. The jobs whose claims
// get a response must run, whatever the store does with the other claims. A stop during the burst
// must end in time and leak only the goroutines that the store blocks.
func TestBurstOnAMisbehavingStore(t *testing.T) {
	const each = 40
	st := &perJobStore{Store: coretest.NewStore(store.KindLease), over: make(chan struct{})}
	s, err := core.New(st, core.Options{Logger: discard})
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var ran [grantingBehaviours * each]atomic.Int32
	var all sync.WaitGroup // the first run of each job that can run
	all.Add(len(ran))
	for i := range each * len(claimBehaviours) {
		round := i / len(claimBehaviours)
		behaviour := i % len(claimBehaviours)
		err := s.Add(core.Job{
			Name: fmt.Sprint(claimBehaviours[behaviour], " ", i), Schedule: core.Every(time.Second),
			Timing: core.Timing{Jitter: core.Disabled, CatchUp: core.Disabled, Lease: 6 * time.Second, StopTimeout: time.Second},
			Handler: func(context.Context, core.Run) error {
				if ran[round*grantingBehaviours+behaviour].Add(1) == 1 {
					all.Done()
				}
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
	}

	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	all.Wait()

	stop()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Fatal("the scheduler did not stop")
	}

	close(st.over)
	waitForNoGoroutines(t)
}
