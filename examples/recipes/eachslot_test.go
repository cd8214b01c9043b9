package recipes

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// Virtual time starts at midnight on January 1, which is the first day to bill in these tests. They
// list the billed slots in the layout dayOfMonth, so "1 2" means January 1 and then January 2.
const dayOfMonth = "2"

// memoryCursor stands in for a row of the application's database.
type memoryCursor struct {
	mu   sync.Mutex
	slot time.Time
}

func (c *memoryCursor) Load(context.Context) (time.Time, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slot, nil
}

func (c *memoryCursor) Save(_ context.Context, slot time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slot.After(c.slot) {
		c.slot = slot
	}
	return nil
}

func TestEachSlotBillsEveryDayOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		oldStore := coretest.NewStore(store.KindLease)
		newStore := coretest.NewStore(store.KindLease)
		var billed recorder
		job := billing(time.Now(), new(memoryCursor), billed.handler(time.Second))

		for _, step := range []struct {
			name  string
			down  time.Duration
			job   string
			store store.Store
			want  string
		}{
			{"first deploy", 0, "billing", oldStore, "1"},
			{"downtime", 3 * day, "billing", oldStore, "1 2 3 4"},
			{"rename", 0, "invoicing", oldStore, "1 2 3 4"},
			{"move", day, "invoicing", newStore, "1 2 3 4 5"},
		} {
			time.Sleep(step.down)
			job.Name = step.job
			stop := start(t, newScheduler(t, step.store), job)
			time.Sleep(time.Hour)
			stop()

			if got := billed.slots(dayOfMonth); got != step.want {
				t.Fatalf("after the %s: billed the days %q, want %q", step.name, got, step.want)
			}
		}
	})
}

// TestEachSlotRenameChangesKeys checks the limit that the comment of cursor states: a day that is
// partly billed is repeated under the job's new name.
func TestEachSlotRenameChangesKeys(t *testing.T) {
	first := time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)
	var keys []string
	job := billing(first, new(memoryCursor), func(_ context.Context, run core.Run) error {
		keys = append(keys, run.Job+"/"+run.ScheduledAt.In(time.UTC).Format(dayOfMonth))
		return errors.New("the bank refused one customer")
	})

	_, err := coretest.RunSlot(t.Context(), job, first)
	must(t, err)

	job.Name = "invoicing"
	_, err = coretest.RunSlot(t.Context(), job, first.Add(day))
	must(t, err)

	if want := []string{"billing/1", "invoicing/1"}; !slices.Equal(keys, want) {
		t.Errorf("billed with the keys %q, want %q", keys, want)
	}
}

func TestEachSlotReplaysPausedSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		s := newScheduler(t, coretest.NewStore(store.KindLease))
		start(t, s, billing(time.Now(), new(memoryCursor), billed.handler(time.Second)))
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

// TestEachSlotRerunOfManualRun checks that repeating a manual run bills the day, and not the run's time.
func TestEachSlotRerunOfManualRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		first := time.Now()
		job := billing(first, new(memoryCursor), billed.handler(time.Second))

		rerun := core.Run{Job: job.Name, ScheduledAt: first.UTC().Add(13 * time.Hour), Manual: true, Rerun: true}
		must(t, job.Handler(t.Context(), rerun))

		if got, want := billed.slots("Jan 2 15:04"), "Jan 1 00:00"; got != want {
			t.Errorf("billed the slots %q, want %q", got, want)
		}
	})
}

// TestEachSlotRetries lets January 2 fail until January 4.
func TestEachSlotRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var billed recorder
		var failures atomic.Int32
		first := time.Now()
		start(t, newScheduler(t, mem), billing(first, new(memoryCursor), func(ctx context.Context, run core.Run) error {
			if time.Since(first) >= day && time.Since(first) < 3*day {
				failures.Add(1)
				return errors.New("the bank is unreachable")
			}
			return billed.handler(time.Second)(ctx, run)
		}))

		time.Sleep(3*day - 30*time.Minute)
		const minFailures = 2 * (1 + 10) // a run and ten retries on each of two days
		if got := failures.Load(); got < minFailures {
			t.Errorf("got %d failures, want at least %d", got, minFailures)
		}
		if found := findings(t, mem); len(found) != 1 || found[0].Cause != overview.Failed {
			t.Errorf("got findings %+v, want a failed job", found)
		}

		time.Sleep(3 * time.Hour)
		if got, want := billed.slots(dayOfMonth), "1 2 3 4"; got != want {
			t.Errorf("billed the days %q, want %q", got, want)
		}
	})
}

// TestEachSlotManualRuns checks that manual runs handle the pending slots, and that only a rerun of
// a handled slot repeats it.
func TestEachSlotManualRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var billed recorder
		first := time.Now().UTC()
		job := billing(first, new(memoryCursor), billed.handler(time.Second))

		for _, step := range []struct {
			name string
			run  core.Run
			want string
		}{
			{"trigger on January 2", core.Run{ScheduledAt: first.Add(day + time.Hour), Manual: true}, "1 2"},
			{"rerun of January 1", core.Run{ScheduledAt: first, Manual: true, Rerun: true}, "1 2 1"},
			{"rerun of January 4", core.Run{ScheduledAt: first.Add(3 * day), Manual: true, Rerun: true}, "1 2 1 3 4"},
			{"run of January 5", core.Run{ScheduledAt: first.Add(4 * day)}, "1 2 1 3 4 5"},
		} {
			must(t, job.Handler(t.Context(), step.run))
			if got := billed.slots(dayOfMonth); got != step.want {
				t.Fatalf("after the %s: billed the days %q, want %q", step.name, got, step.want)
			}
		}
	})
}
