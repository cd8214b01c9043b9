package recipes

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// Virtual time starts at midnight on January 1. These tests list the slots that ran in this layout.
const monthAndDay = "Jan2"

func TestLongCatchUpRunsAtFirstDeployAndAfterDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var rec recorder
		for _, step := range []struct {
			name string
			down time.Duration
			want string
		}{
			{"first deploy", 15 * time.Hour, "Jan1"},
			{"restart", time.Hour, "Jan1"},
			{"downtime", 3 * day, "Jan1 Jan4"},
		} {
			time.Sleep(step.down)
			serve(t, mem, 3, time.Minute, dailyCleanup(rec.handler(time.Second)))
			if got := rec.slots(monthAndDay); got != step.want {
				t.Fatalf("after the %s: ran %q, want %q", step.name, got, step.want)
			}
		}
	})
}

func TestOncePerRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var rec recorder
		v1, v2 := time.Now(), time.Now().Add(2*day)
		for _, step := range []struct {
			name    string
			builtAt time.Time
			want    string
		}{
			{"first release", v1, "Jan1"},
			{"restart", v1, "Jan1"},
			{"second release", v2, "Jan1 Jan3"},
			{"rollback", v1, "Jan1 Jan3"},
		} {
			time.Sleep(day)
			serve(t, mem, 3, 10*time.Minute, oncePerRelease(step.builtAt, rec.handler(time.Second)))
			if got, found := rec.slots(monthAndDay), findings(t, mem); got != step.want || len(found) != 0 {
				t.Fatalf("after the %s: ran %q with findings %+v, want %q and none", step.name, got, found, step.want)
			}
		}
	})
}

func TestOncePerReleaseIsMissedWithDefaultCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var rec recorder
		job := oncePerRelease(time.Now().Add(-time.Hour), rec.handler(time.Second))
		job.Timing = core.Timing{}
		start(t, newScheduler(t, mem), job)

		for _, wait := range []time.Duration{time.Hour, 6 * day} {
			time.Sleep(wait)
			if ran, found := rec.slots(monthAndDay), findings(t, mem); ran != "" || len(found) != 1 || found[0].Cause != overview.Missed {
				t.Errorf("after %v: ran %q with findings %+v, want no run and a missed job", wait, ran, found)
			}
		}
	})
}

func TestRunNowAtStartRunsOnEveryInstanceDuringPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := coretest.NewStore(store.KindLease)
		var rec recorder
		time.Sleep(time.Hour)

		for i := range 3 {
			s := newScheduler(t, mem)
			start(t, s, core.Job{Name: "cleanup", Schedule: core.Every(day), Handler: rec.handler(time.Second)})
			if i == 0 {
				must(t, s.Pause(t.Context(), "cleanup", 0, operator))
			}
			must(t, s.RunNow(t.Context(), "cleanup", 0, operator))
			time.Sleep(time.Minute)
		}

		if got, want := rec.slots("15:04"), "01:00 01:01 01:02"; got != want {
			t.Errorf("ran %q, want %q", got, want)
		}
	})
}
