package schedulertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// TestLongRunLeavesTheSharingEven runs 60 short jobs on two instances, of which one holds a queue worker.
func TestLongRunLeavesTheSharingEven(t *testing.T) {
	const jobs, slots = 60, 20
	inWorld(t, func(t *testing.T, w *world) {
		all := []core.Job{{Name: "worker", Schedule: core.Every(time.Minute), Handler: w.working(time.Hour)}}
		for i := range jobs {
			all = append(all, core.Job{Name: fmt.Sprint("job ", i), Schedule: core.Every(time.Minute), Handler: w.working(time.Second)})
		}
		instances := []*instance{w.start(core.Options{}, all...), w.start(core.Options{}, all...)}

		time.Sleep(slots*time.Minute - time.Second)
		for i, in := range instances {
			if n := len(eventsOf[core.Started](in)); n < jobs*slots/3 {
				t.Errorf("instance %d started %d of %d runs, want about half", i, n, jobs*slots)
			}
		}
	})
}

func TestHolderWarnsOnceAboutARunThatBlocksItsJob(t *testing.T) {
	for _, tt := range []struct {
		name    string
		every   time.Duration
		takes   time.Duration
		overlap store.Overlap
		warnAt  time.Duration // after the run's start; 0 if there is no warning
	}{
		{name: "hourly job hangs", every: time.Hour, takes: 1000 * time.Hour, warnAt: 2 * time.Hour},
		{name: "rare job hangs", every: 3 * time.Hour, takes: 1000 * time.Hour, warnAt: 4 * time.Hour},
		{name: "each run blocks for 59 minutes", every: time.Hour, takes: 119 * time.Minute},
		{name: "long run blocks nothing", every: 2 * time.Hour, takes: 90 * time.Minute},
		{name: "runs may overlap", every: time.Hour, takes: 3 * time.Hour, overlap: core.OverlapAllow},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				var log testlog.Buffer
				options := core.Options{Logger: log.Logger()}
				job := hourly(w.working(tt.takes))
				job.Schedule = core.Every(tt.every)
				job.Timing.Overlap = tt.overlap
				job.Timing.Lease = 30 * time.Minute // fewer heartbeats make the test faster
				w.start(options, job)
				w.start(options, job)

				wantWarnings := func(after time.Duration, want int) {
					t.Helper()
					at(tt.every + after)
					if got := log.Count(`WARN msg="a run has kept`); got != want {
						t.Errorf("%d warnings after %v, want %d", got, after, want)
					}
				}
				if tt.warnAt == 0 {
					wantWarnings(3*tt.every+time.Minute, 0)
					return
				}
				wantWarnings(tt.warnAt-time.Minute, 0)
				wantWarnings(tt.warnAt+time.Minute, 1)
				wantWarnings(3*tt.every+time.Minute, 1)
			})
		})
	}
}
