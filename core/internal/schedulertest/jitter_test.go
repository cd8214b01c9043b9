package schedulertest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// bursts returns how many runs of a slot began at each moment, in ascending order, and the total.
func (w *world) bursts(slot time.Duration) (sizes []int, total int) {
	byStart := map[time.Duration]int{}
	for _, r := range w.ran() {
		if since(r.ScheduledAt) == slot {
			byStart[since(r.begin)]++
			total++
		}
	}
	return slices.Sorted(maps.Values(byStart)), total
}

func TestLongJitterSpreadsTheRuns(t *testing.T) {
	const maxBurst = 14 // far above the mean of the widest batch, which is below 2

	for _, c := range []struct {
		jitter          time.Duration
		jobs, instances int
	}{
		{25 * time.Second, 60, 1},
		{25 * time.Second, 60, 3},
		{time.Hour, 3000, 1},
		{time.Hour, 3000, 3},
	} {
		t.Run(fmt.Sprintf("%v, %d jobs, %d instances", c.jitter, c.jobs, c.instances), func(t *testing.T) {
			if c.jobs > 1000 {
				tier.Nightly(t, "runs thousands of jobs")
			}

			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				slot := 3 * c.jitter
				timing := core.Timing{Jitter: c.jitter, MaxLate: 2 * c.jitter, CatchUp: core.Disabled}
				jobs := copiesOf(core.Job{Name: "job", Schedule: core.Every(slot), Handler: w.working(0), Timing: timing}, c.jobs)
				at(slot - time.Second)
				for range c.instances {
					w.start(core.Options{}, jobs...)
				}

				at(slot + c.jitter + 10*callDuration) // the last claim may be sent just before the jitter ends
				sizes, total := w.bursts(slot)
				if total != c.jobs {
					t.Fatalf("%d runs began within the jitter, want %d", total, c.jobs)
				}

				t.Logf("%d moments, with up to %d runs", len(sizes), slices.Max(sizes))
				if len(sizes) < c.jobs/3 {
					t.Errorf("the runs began at %d moments, want at least %d", len(sizes), c.jobs/3)
				}
				if got := slices.Max(sizes); got > maxBurst {
					t.Errorf("%d runs began together, want at most %d", got, maxBurst)
				}
			})
		})
	}
}

// TestOnlyALongJitterSpreadsTheRunsOfACrowdedFleet lets the instances measure their win rates first.
func TestOnlyALongJitterSpreadsTheRunsOfACrowdedFleet(t *testing.T) {
	const slot = 4 * time.Minute

	for name, c := range map[string]struct {
		jitter                 time.Duration
		minMoments, maxMoments int
	}{
		"default": {0, 1, 50}, // five for each instance
		"long":    {25 * time.Second, 100, screenJobs},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := startScreenFleet(t, 10, core.Timing{Jitter: c.jitter}, 0, noLag)
				at(slot + 30*time.Second)

				sizes, total := f.bursts(slot)
				if total != screenJobs {
					t.Fatalf("%d runs began, want %d", total, screenJobs)
				}

				t.Logf("%d moments, with up to %d runs", len(sizes), slices.Max(sizes))
				if len(sizes) < c.minMoments || len(sizes) > c.maxMoments {
					t.Errorf("the runs began at %d moments, want %d to %d", len(sizes), c.minMoments, c.maxMoments)
				}
			})
		})
	}
}
