package schedulertest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

func TestThreeInstancesShareTheRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(5 * time.Second)
		var all []*instance
		for range 3 {
			job := core.Job{Name: "tick", Schedule: core.Every(10 * time.Second), Timing: core.Timing{CatchUp: core.Disabled}, Handler: w.working(0)}
			all = append(all, w.start(core.Options{}, job))
		}

		at(10*time.Minute + 5*time.Second)
		ran := map[int64]int{}
		for _, r := range w.ran() {
			ran[r.Slot]++
		}
		for slot := 10 * time.Second; slot <= 10*time.Minute; slot += 10 * time.Second {
			if n := ran[midnight.Add(slot).UnixMilli()]; n != 1 {
				t.Errorf("slot %v ran %d times, want once", slot, n)
			}
		}
		if len(ran) != 60 {
			t.Errorf("%d slots ran, want 60", len(ran))
		}

		for i, in := range all {
			if len(eventsOf[core.Started](in)) == 0 {
				t.Errorf("instance %d won nothing in 60 slots", i)
			}
			if s := eventsOf[core.Skipped](in); len(s) > 0 {
				t.Errorf("instance %d skipped %+v", i, s)
			}
		}
	})
}

func TestRunIsCalledOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		in := w.start(core.Options{})
		synctest.Wait()
		if err := in.Run(t.Context()); !errors.Is(err, core.ErrRunning) {
			t.Errorf("a second Run returned %v while the first was running", err)
		}

		in.stop()
		if err := <-in.err; err != nil {
			t.Errorf("Run returned %v, want nil", err)
		}
		if err := in.Run(t.Context()); !errors.Is(err, core.ErrRunning) {
			t.Errorf("a second Run returned %v after the first had ended", err)
		}
	})
}

// TestStopBeforeStart checks that Run treats an already cancelled context as a stop, not as an
// error.
func TestStopBeforeStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		s, err := core.New(w.st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := s.Run(ctx); err != nil {
			t.Errorf("Run returned %v, want nil", err)
		}
	})
}

// TestStartPrecision checks that a thousand jobs that share a slot start exactly at the slot plus
// the store's latency.
func TestStartPrecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		const number = 1000
		var jobs []core.Job
		for i := range number {
			j := hourly(w.working(0))
			j.Name = fmt.Sprint("job ", i)
			jobs = append(jobs, j)
		}

		w.start(core.Options{}, jobs...)
		at(time.Hour + time.Second)

		runs := w.ran()
		if len(runs) != number {
			t.Errorf("%d runs, want %d", len(runs), number)
		}
		for _, r := range runs {
			if late := r.begin.Sub(r.ScheduledAt); late != time.Millisecond { // the latency of the claim
				t.Fatalf("%s started %v after its slot", r.Job, late)
			}
		}
	})
}
