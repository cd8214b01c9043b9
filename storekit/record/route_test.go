package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/rowlock"
)

type pollKey struct{}

// routerStore is a router in which another transaction can lock jobs, and whose Close takes an hour.
type routerStore struct {
	*snapshotStore
	locked      []string // keys
	lockedUntil time.Time
	cannotSkip  bool          // StepSkipLocked waits, as on MariaDB 10.5
	delay       time.Duration // of each step

	steps       atomic.Int32
	readWasPoll bool
}

func (s *routerStore) lockJobs(d time.Duration, jobs ...string) {
	s.locked = mapSlice(jobs, spaceOf("n").job)
	s.lockedUntil = time.Now().Add(d)
}

// lockedAmong returns the keys that are locked now.
func (s *routerStore) lockedAmong(keys []string) []string {
	if !time.Now().Before(s.lockedUntil) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !slices.Contains(s.locked, key) })
}

func (s *routerStore) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	s.steps.Add(1)
	time.Sleep(s.delay)
	if len(s.lockedAmong(lock)) > 0 {
		time.Sleep(min(routerLockTimeout, time.Until(s.lockedUntil)))
	}
	if len(s.lockedAmong(lock)) > 0 {
		return ErrHeld
	}
	return s.memory.Step(ctx, lock, read, decide)
}

func (s *routerStore) StepSkipLocked(ctx context.Context, lock []string, read []Range, decide decideSkipping) error {
	var skipped []string
	if !s.cannotSkip {
		skipped = s.lockedAmong(lock)
	}

	free := slices.DeleteFunc(slices.Clone(lock), func(key string) bool { return slices.Contains(skipped, key) })
	return s.Step(ctx, free, read, func(found []Record, now int64) ([]Record, error) {
		found = slices.DeleteFunc(found, func(r Record) bool { return slices.Contains(skipped, r.Key) })
		return decide(found, skipped, now)
	})
}

func (s *routerStore) AsPoll(ctx context.Context) context.Context {
	return context.WithValue(ctx, pollKey{}, true)
}

func (s *routerStore) Read(ctx context.Context, ranges []Range) ([]Record, int64, error) {
	s.readWasPoll = ctx.Value(pollKey{}) != nil
	return s.memory.Read(ctx, ranges)
}

func (s *routerStore) Close() error {
	time.Sleep(time.Hour)
	return nil
}

// withRouter runs test in a bubble, on a store in which the jobs a, b and c have had a run.
func withRouter(t *testing.T, test func(*testing.T, *routerStore, *backend)) {
	synctest.Test(t, func(t *testing.T) {
		s := &routerStore{snapshotStore: &snapshotStore{memory: newMemory(noon)}}
		b := open(t, s, "n")
		for _, job := range []string{"a", "b", "c"} {
			q := newClaim(job, noon-1)
			mustFinish(t, b, q, mustWin(t, b, q).Token)
		}

		s.steps.Store(0)
		test(t, s, b)
	})
}

func (s *routerStore) wantSteps(t *testing.T, want int32) {
	t.Helper()
	if got := s.steps.Load(); got != want {
		t.Errorf("steps = %d, want %d", got, want)
	}
}

func claimJobs(ctx context.Context, b *backend, jobs ...string) []store.Result[store.ClaimAnswer] {
	return b.ClaimBatch(ctx, mapSlice(jobs, func(job string) store.ClaimRequest { return newClaim(job, noon) }))
}

func TestSlowFullBatchTakesOneStep(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		var jobs []string
		for i := range 256 {
			jobs = append(jobs, fmt.Sprint("new-", i))
		}

		s.delay = 4 * time.Second
		wantGrants(t, b, jobs...)
		s.wantSteps(t, 1)
	})
}

func TestSkippedJobIsRetriedInOrder(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		s.lockJobs(100*time.Millisecond, "b")
		results := claimJobs(t.Context(), b, "b", "a", "b", "c")

		for i, want := range []store.Verdict{store.VerdictWon, store.VerdictWon, store.VerdictRunning, store.VerdictWon} {
			if results[i].Answer.Verdict != want {
				t.Errorf("claim %d = %+v, want %v", i, results[i], want)
			}
		}
		s.wantSteps(t, 2)
	})
}

func TestLockedJobsCostLimitedTimeAndSteps(t *testing.T) {
	for _, timeout := range []time.Duration{time.Second, 10 * time.Second} {
		for _, locked := range [][]string{{"b"}, {"b", "c"}} {
			t.Run(fmt.Sprint(timeout, locked), func(t *testing.T) {
				withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					defer cancel()
					s.lockJobs(time.Hour, locked...)

					began := time.Now()
					results := claimJobs(ctx, b, "a", "b", "c")
					if took, limit := time.Since(began), timeout/4+timeout/8; took > limit {
						t.Errorf("the batch took %v, want at most %v", took, limit)
					}
					if n := s.steps.Load(); n > 13 {
						t.Errorf("steps = %d, want at most 13", n)
					}

					if results[0].Answer.Verdict != store.VerdictWon {
						t.Errorf("the free job: %+v, want a grant", results[0])
					}
					if err := results[1].Err; !errors.Is(err, rowlock.ErrLocked) {
						t.Errorf("the locked job: error %v, want %v", err, rowlock.ErrLocked)
					}
				})
			})
		}
	}
}

func TestNewJobsShareTheStepOfOthers(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		wantGrants(t, b, "new-1", "a", "new-2", "b")
		s.wantSteps(t, 1)
	})
}

func TestConflictOnNewJobDoesNotSplitBatch(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		s.after = func(func()) error {
			s.after = nil
			return ErrHeld
		}

		wantGrants(t, b, "new-1", "a", "new-2", "b", "c")
		s.wantSteps(t, 3) // the failure, the existing jobs, and the new jobs
		if slices.Contains(s.lock, "job.n.a") {
			t.Errorf("the step that created the jobs locked %q, want no existing job", s.lock)
		}
	})
}

func TestBatchThatCannotSkipIsSplit(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		s.cannotSkip = true
		s.lockJobs(time.Hour, "b")

		results := claimJobs(t.Context(), b, "a", "b")
		if results[0].Answer.Verdict != store.VerdictWon {
			t.Errorf("the free job: %+v, want a grant", results[0])
		}
		if err := results[1].Err; !errors.Is(err, ErrHeld) {
			t.Errorf("the locked job: error %v, want ErrHeld", err)
		}
	})
}

func TestSkippedJobKeepsItsClaimID(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		holder := newClaim("a", noon)
		mustWin(t, b, holder)
		reusesID := newClaim("b", noon)
		reusesID.ID = holder.ID

		s.lockJobs(time.Hour, "a")
		if r := b.ClaimBatch(t.Context(), []store.ClaimRequest{holder, reusesID})[1]; !errors.Is(r.Err, store.ErrInvalid) {
			t.Errorf("the claim with the id of a skipped job = %+v, want ErrInvalid", r)
		}
	})
}

// lateStore is a router whose steps return before they call decide.
type lateStore struct {
	*routerStore
	continued sync.WaitGroup
}

func (s *lateStore) StepSkipLocked(ctx context.Context, lock []string, read []Range, decide decideSkipping) error {
	s.continued.Go(func() { _ = s.routerStore.StepSkipLocked(context.WithoutCancel(ctx), lock, read, decide) })
	return store.ErrUnknown
}

// With -race, this test also fails if the caller uses memory that the step still writes.
func TestFinishThatOutlastsItsCallIsUnknown(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		var finishes []store.FinishRequest
		for _, job := range []string{"a", "b"} {
			token := mustWin(t, b, newClaim(job, noon)).Token
			finishes = append(finishes, store.FinishRequest{Job: job, Slot: noon, Token: token, Outcome: store.OutcomeSuccess})
		}

		s.delay = time.Second
		late := &lateStore{routerStore: s}
		results := open(t, late, "n").FinishBatch(t.Context(), finishes)
		late.continued.Wait()

		for i, r := range results {
			if r.Err == nil || errors.Is(r.Err, store.ErrNotApplied) {
				t.Errorf("finish %d returned the error %v, want an unknown outcome", i, r.Err)
			}
		}
	})
}

func TestOnlyPollsGoAheadOfClaims(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || !s.readWasPoll {
			t.Errorf("Unfinished: error %v, poll %t; want a poll", err, s.readWasPoll)
		}
		if _, err := b.Jobs(t.Context(), store.JobsRequest{Limit: 1}); err != nil || s.readWasPoll {
			t.Errorf("Jobs: error %v, poll %t; want no poll", err, s.readWasPoll)
		}
	})
}

func TestCloseOfRouterEndsWithItsContext(t *testing.T) {
	withRouter(t, func(t *testing.T, _ *routerStore, b *backend) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v; want the context's error", err)
		}
		time.Sleep(time.Hour) // for the store's Close to return
	})
}

// A batch reads only the oldest record of each history, and reads more if that attempt was interrupted.
func TestBatchOfFinishesTrimsWholeRuns(t *testing.T) {
	withRouter(t, func(t *testing.T, s *routerStore, b *backend) {
		const size = 2
		w := &world{T: t, b: b}
		for i, run := range []struct {
			attempts int
			outcome  store.Outcome
			steps    int32   // of the finish
			slots    []int64 // of the attempts in the history afterwards
		}{
			{1, store.OutcomeSuccess, 1, []int64{0}},
			{1, store.OutcomeFailed, 1, []int64{0, 1}},
			{3, store.OutcomeSuccess, 1, []int64{1, 2, 2, 2}},
			{1, store.OutcomeInterrupted, 1, []int64{2, 2, 2, 3}},
			{1, store.OutcomeSuccess, 2, []int64{3, 4}},
			{1, store.OutcomeSuccess, 2, []int64{4, 5}},
			{1, store.OutcomeSuccess, 1, []int64{5, 6}},
		} {
			slot := noon + int64(i)
			finishes := []store.FinishRequest{
				{Job: "j", Slot: slot, Token: mustWin(t, b, w.handOver(slot, run.attempts-1, size)).Token, Outcome: run.outcome},
				{Job: "a", Slot: slot, Token: mustWin(t, b, newClaim("a", slot)).Token, Outcome: store.OutcomeSuccess},
			}

			s.steps.Store(0)
			for _, r := range b.FinishBatch(t.Context(), finishes) {
				if !r.Answer.Recorded {
					t.Fatalf("finish of slot %d = %+v, want it recorded", i, r)
				}
			}
			if got := s.steps.Load(); got != run.steps {
				t.Errorf("the finish of slot %d took %d steps, want %d", i, got, run.steps)
			}
			if got := w.slots(); !slices.Equal(got, run.slots) {
				t.Fatalf("after slot %d, the history has the slots %d, want %d", i, got, run.slots)
			}
		}
	})
}
