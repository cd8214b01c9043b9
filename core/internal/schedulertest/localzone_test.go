package schedulertest

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

// TestNamingTheLocalZoneIsNoChangeOfSchedule restarts the only instance across the slot at 02:00. The
// old instance has no name for its zone.
func TestNamingTheLocalZoneIsNoChangeOfSchedule(t *testing.T) {
	const caughtUp, notRun = "1h0m0s/1 success, 2h0m0s/1 success", "1h0m0s/1 success"
	unnamed := time.FixedZone("Local", 0)

	for name, c := range map[string]struct {
		old, new *cron.Schedule
		want     string
	}{
		"the zone is named":      {cron.MustParse("0 * * * *", unnamed), cron.MustParse("0 * * * *", time.UTC), caughtUp},
		"the zone is a path":     {cron.MustParse("0 * * * *", time.FixedZone("/zone", 0)), cron.MustParse("0 * * * *", time.UTC), caughtUp},
		"the zone changes":       {cron.MustParse("0 2 * * *", time.FixedZone("Local", 3600)), cron.MustParse("0 2 * * *", time.UTC), notRun},
		"the expression changes": {cron.MustParse("0 1 * * *", unnamed), cron.MustParse("0 2 * * *", time.UTC), notRun},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				at(30 * time.Minute)
				job := core.Job{Name: "job", Schedule: c.old, Handler: w.working(0)}
				old := w.start(core.Options{}, job)

				at(2*time.Hour - time.Minute)
				old.stop()
				ok(t, <-old.err)

				at(2*time.Hour + 3*time.Minute)
				job.Schedule = c.new
				w.start(core.Options{}, job)

				at(2*time.Hour + 10*time.Minute)
				w.wantHistory("job", c.want)
			})
		})
	}
}
