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

// Virtual time starts on January 1, which is the first day to bill in these tests.

func TestEachSlotAfterDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, first := coretest.NewStore(store.KindLease), time.Now()
		var n recorder
		for _, want := range []string{"1", "1 2 3 4"} {
			s := newScheduler(t, mem)
			stop := start(t, s, billing(s, first, n.handler(time.Second)))
			time.Sleep(150 * time.Minute)
			stop()

			if got := n.slots("2"); got != want {
				t.Fatalf("billed the days %q, want %q", got, want)
			}
			time.Sleep(3 * day)
		}
	})
}

func TestEachSlotReplaysPausedSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n recorder
		s := newScheduler(t, coretest.NewStore(store.KindLease))
		start(t, s, billing(s, time.Now(), n.handler(time.Second)))
		time.Sleep(150 * time.Minute)

		must(t, s.Pause(t.Context(), "billing", 2*day, operator))
		time.Sleep(2*day - time.Minute)
		during := n.slots("2")
		time.Sleep(day)

		if after := n.slots("2"); during != "1" || after != "1 2 3 4" {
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
			var n recorder
			var failures atomic.Int32
			s, first := newScheduler(t, mem), time.Now()
			job := billing(s, first, func(ctx context.Context, run core.Run) error {
				if time.Since(first) >= day && time.Since(first) < 3*day {
					failures.Add(1)
					return errors.New("the bank is unreachable")
				}
				return n.handler(time.Second)(ctx, run)
			})
			job.Timing.HistorySize = historySize
			start(t, s, job)

			time.Sleep(3*day - 30*time.Minute)
			if found := findings(t, mem); failures.Load() < 2*11 || len(found) != 1 || found[0].Cause != overview.Failed {
				t.Errorf("got %d failures and findings %+v, want ten retries a day or more, and a failed job", failures.Load(), found)
			}

			time.Sleep(3 * time.Hour)
			if got := n.slots("2"); got != want {
				t.Errorf("with HistorySize %d: billed the days %q, want %q", historySize, got, want)
			}
		})
	}
}

// TestEachSlotRerunOfManualRun checks that repeating a manual run bills the day, and not the run's time.
func TestEachSlotRerunOfManualRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n recorder
		s, first := newScheduler(t, coretest.NewStore(store.KindLease)), time.Now()
		job := billing(s, first, n.handler(time.Second))
		must(t, job.Handler(t.Context(), core.Run{Job: job.Name, ScheduledAt: first.UTC().Add(13 * time.Hour), Manual: true, Rerun: true}))
		if got, want := n.slots("2T15"), "1T00"; got != want {
			t.Errorf("billed the slots %q, want %q", got, want)
		}
	})
}

// TestEachSlotManualRuns checks that a trigger handles the pending slots, that a rerun handles only
// its own slot, and that neither success makes a later run skip a slot.
func TestEachSlotManualRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n recorder
		s, first := newScheduler(t, coretest.NewStore(store.KindLease)), time.Now()
		job := billing(s, first, n.handler(time.Second))
		job.Timing.CatchUp = core.Disabled

		time.Sleep(day + 30*time.Minute)
		start(t, s, job)

		must(t, s.RunNow(t.Context(), job.Name, 0, operator))
		time.Sleep(time.Minute)

		must(t, job.Handler(t.Context(), core.Run{Job: job.Name, ScheduledAt: first.UTC().Add(day), Manual: true, Rerun: true}))
		time.Sleep(day)

		if got, want := n.slots("2"), "1 2 2 1 2 3"; got != want {
			t.Errorf("billed the days %q, want %q", got, want)
		}
	})
}
