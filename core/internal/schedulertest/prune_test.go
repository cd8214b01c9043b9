package schedulertest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// pruneFleet is two running instances. Only worker has jobs, so janitor takes them all for removed.
type pruneFleet struct {
	*testing.T
	worker, janitor *core.Scheduler

	mu   sync.Mutex
	runs []core.Run
}

func withPruneFleet(t *testing.T, test func(*pruneFleet)) {
	synctest.Test(t, func(t *testing.T) {
		f := &pruneFleet{T: t}
		st := coretest.NewStore(store.KindLease)
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()

		rejectWarnings := func(e core.Event) {
			if w, warns := e.(core.Warning); warns && !slices.Contains(storeWarnings(st), w.Text) {
				t.Errorf("warning: %s", w.Text)
			}
		}
		start := func() *core.Scheduler {
			s, err := core.New(st, core.Options{Logger: discard, Timing: core.Timing{CatchUp: 10 * time.Minute}, OnEvent: rejectWarnings})
			f.must(err)
			running.Go(func() { _ = s.Run(ctx) })
			return s
		}
		f.worker = start()
		f.janitor = start()

		test(f)
	})
}

func storeWarnings(st store.Store) []string {
	desc, _ := st.Describe(context.Background())
	return desc.Warnings
}

func (f *pruneFleet) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *pruneFleet) add(schedule core.Schedule) {
	f.must(f.worker.Add(core.Job{Name: "t/j", Schedule: schedule, Handler: func(_ context.Context, run core.Run) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.runs = append(f.runs, run)
		return nil
	}}))
}

// cleanUp forgets and prunes as early as possible, once per minute, and returns the number of deletions.
func (f *pruneFleet) cleanUp(s *core.Scheduler, minutes int) (deletions int) {
	for range minutes {
		time.Sleep(time.Minute)
		_, forgetErr := s.ForgetRemoved(f.Context(), "t/")
		n, pruneErr := s.Prune(f.Context(), "t/", 0)
		f.must(errors.Join(forgetErr, pruneErr))
		deletions += n
	}
	return deletions
}

// wantRuns checks the number of runs so far, and that their slots and tokens increase.
func (f *pruneFleet) wantRuns(want int) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()

	if len(f.runs) != want {
		f.Fatalf("%d runs, want %d: %+v", len(f.runs), want, f.runs)
	}
	for i := 1; i < want; i++ {
		if a, b := f.runs[i-1], f.runs[i]; !b.ScheduledAt.After(a.ScheduledAt) || b.Token <= a.Token {
			f.Errorf("run %+v follows %+v; want a later slot and a higher token", b, a)
		}
	}
}

func TestPrunedOneOffJobDoesNotRunAgain(t *testing.T) {
	withPruneFleet(t, func(f *pruneFleet) {
		at := core.At(time.Now().Add(10 * time.Minute))
		f.add(at)
		time.Sleep(10*time.Minute + 5*time.Second)

		f.must(f.worker.Remove("t/j"))
		f.must(f.janitor.Forget(f.Context(), "t/j"))
		for minutes := 0; f.cleanUp(f.janitor, 1) == 0; minutes++ {
			if minutes == 11 {
				f.Fatal("the job was not deleted after its CatchUp")
			}
		}
		if history, err := f.worker.History(f.Context(), "t/j", 1); err != nil || len(history) > 0 {
			f.Errorf("history after the prune: %v, %v", history, err)
		}

		f.add(at)
		time.Sleep(time.Hour)
		f.wantRuns(1)
	})
}

func TestPrunedJobReturnsAndCatchesUp(t *testing.T) {
	withPruneFleet(t, func(f *pruneFleet) {
		f.add(core.Every(time.Hour))
		time.Sleep(time.Minute)
		f.must(f.worker.Remove("t/j"))
		if n := f.cleanUp(f.worker, 64); n != 1 {
			f.Fatalf("%d deletions, want 1", n)
		}

		f.add(core.Every(time.Hour))
		time.Sleep(time.Minute)
		f.wantRuns(2) // the slot of 00:00, and the catch-up of 01:00
	})
}

func TestPruneLosesNoWorkOfAnotherInstance(t *testing.T) {
	withPruneFleet(t, func(f *pruneFleet) {
		by := core.By{Who: "kim"}
		f.add(core.Every(time.Hour))
		if n := f.cleanUp(f.worker, 30); n != 0 {
			f.Error("an instance deleted its own job")
		}
		if n := f.cleanUp(f.janitor, 3*60); n < 3 {
			f.Fatalf("%d deletions, want one between any two runs", n)
		}
		f.wantRuns(4) // the slots from 00:00 to 03:00

		// The pruned job can still be run manually.
		f.must(f.worker.RunNow(f.Context(), "t/j", 0, by))
		f.cleanUp(f.janitor, 15)
		f.wantRuns(5)

		// A pause applies to the job, and so does the end of the pause.
		f.must(f.janitor.PauseAll(f.Context(), 0, by))
		f.cleanUp(f.janitor, 45) // includes a slot
		f.wantRuns(5)

		f.must(f.janitor.ResumeAll(f.Context(), by))
		f.cleanUp(f.janitor, 60)
		f.wantRuns(6)
	})
}

func TestForgetRemovedSparesNewJobsAndOtherPrefixes(t *testing.T) {
	withPruneFleet(t, func(f *pruneFleet) {
		f.add(core.Every(time.Hour))
		for i, c := range []struct {
			prefix string
			want   int
		}{
			{"t/", 0}, // the job was added less than five minutes ago
			{"u/", 0}, // another prefix
			{"t/", 1},
			{"t/", 0}, // already forgotten
		} {
			time.Sleep(4 * time.Minute)
			if n, err := f.janitor.ForgetRemoved(f.Context(), c.prefix); n != c.want || err != nil {
				f.Errorf("call %d forgot %d jobs, want %d: %v", i, n, c.want, err)
			}
		}
	})
}

func TestSchedulerForget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, st := idleScheduler(t)
		wantError(t, s.Forget(t.Context(), "job"), core.ErrRefused, "this instance has the job")
		wantError(t, s.Forget(t.Context(), "ohter"), core.ErrUnknownJob)
		wantError(t, s.Forget(t.Context(), ""), store.ErrInvalid)
		ok(t, s.Forget(t.Context(), "other"))
		if inv, err := operator.ReadInventory(t.Context(), st); err != nil || len(inv.Names()) != 0 {
			t.Errorf("visible jobs = %q, %v", inv.Names(), err)
		}
	})
}
