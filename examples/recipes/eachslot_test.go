package recipes

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// Virtual time starts at midnight on January 1, which is the first day to bill in these tests. They
// list the billed slots in the layout dayOfMonth, so "1 2" means January 1 and then January 2.
const dayOfMonth = "2"

func TestEachSlotAfterDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, first := coretest.NewStore(store.KindLease), time.Now()
		var billed recorder

		// The service runs for 150 minutes on January 1, and again on January 4.
		for _, want := range []string{"1", "1 2 3 4"} {
			s := newScheduler(t, mem)
			stop := start(t, s, billing(s, first, billed.handler(time.Second)))
			time.Sleep(150 * time.Minute)
			stop()

			if got := billed.slots(dayOfMonth); got != want {
				t.Fatalf("billed the days %q, want %q", got, want)
			}
			time.Sleep(3 * day)
		}
	})
}

func TestEachSlotReplaysPausedSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		s := newScheduler(t, coretest.NewStore(store.KindLease))
		start(t, s, billing(s, time.Now(), billed.handler(time.Second)))
		time.Sleep(150 * time.Minute)

		// The pause covers the slots of January 2 and 3, so the run of January 4 bills them.
		must(t, s.Pause(t.Context(), "billing", 2*day, operator))
		time.Sleep(2*day - time.Minute)
		during := billed.slots(dayOfMonth)
		time.Sleep(day)

		if after := billed.slots(dayOfMonth); during != "1" || after != "1 2 3 4" {
			t.Errorf("billed the days %q until the pause ended and %q in all, want 1 and 1 2 3 4", during, after)
		}
	})
}

// TestEachSlotRetries lets January 2 fail until January 4. A short history loses the last success
// in that time, so January 1 is repeated.
func TestEachSlotRetries(t *testing.T) {
	for historySize, want := range map[int]string{1000: "1 2 3 4", 5: "1 1 2 3 4"} {
		synctest.Test(t, func(t *testing.T) {
			mem := coretest.NewStore(store.KindLease)
			var billed recorder
			var failures atomic.Int32
			s, first := newScheduler(t, mem), time.Now()
			job := billing(s, first, func(ctx context.Context, run core.Run) error {
				if time.Since(first) >= day && time.Since(first) < 3*day {
					failures.Add(1)
					return errors.New("the bank is unreachable")
				}
				return billed.handler(time.Second)(ctx, run)
			})
			job.Timing.HistorySize = historySize
			start(t, s, job)

			time.Sleep(3*day - 30*time.Minute)
			const minFailures = 2 * (1 + 10) // a run and ten retries on each of two days
			if got := failures.Load(); got < minFailures {
				t.Errorf("got %d failures, want at least %d", got, minFailures)
			}
			if found := findings(t, mem); len(found) != 1 || found[0].Cause != overview.Failed {
				t.Errorf("got findings %+v, want a failed job", found)
			}

			time.Sleep(3 * time.Hour)
			if got := billed.slots(dayOfMonth); got != want {
				t.Errorf("with HistorySize %d: billed the days %q, want %q", historySize, got, want)
			}
		})
	}
}

// TestEachSlotRerunOfManualRun checks that repeating a manual run bills the day, and not the run's time.
func TestEachSlotRerunOfManualRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		s, first := newScheduler(t, coretest.NewStore(store.KindLease)), time.Now()
		job := billing(s, first, billed.handler(time.Second))

		rerun := core.Run{Job: job.Name, ScheduledAt: first.UTC().Add(13 * time.Hour), Manual: true, Rerun: true}
		must(t, job.Handler(t.Context(), rerun))

		if got, want := billed.slots("Jan 2 15:04"), "Jan 1 00:00"; got != want {
			t.Errorf("billed the slots %q, want %q", got, want)
		}
	})
}

// TestEachSlotManualRuns checks that a trigger handles the pending slots, that a rerun handles only
// its own slot, and that neither success makes a later run skip a slot.
func TestEachSlotManualRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		s, first := newScheduler(t, coretest.NewStore(store.KindLease)), time.Now()
		job := billing(s, first, billed.handler(time.Second))
		job.Timing.CatchUp = core.Disabled

		time.Sleep(day + 30*time.Minute) // 00:30 on January 2
		start(t, s, job)

		// A trigger bills January 1 and 2.
		must(t, s.RunNow(t.Context(), job.Name, 0, operator))
		time.Sleep(time.Minute)

		// A rerun of January 2 bills only that day.
		rerun := core.Run{Job: job.Name, ScheduledAt: first.UTC().Add(day), Manual: true, Rerun: true}
		must(t, job.Handler(t.Context(), rerun))

		// The scheduled run of January 3 ignores both successes, and bills January 1 to 3.
		time.Sleep(day)

		if got, want := billed.slots(dayOfMonth), "1 2 2 1 2 3"; got != want {
			t.Errorf("billed the days %q, want %q", got, want)
		}
	})
}
