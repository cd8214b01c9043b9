package recipes

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

// everyOtherFriday returns a job that calls pay at 09:00 on the Friday of first, and every two
// weeks from then on. first is 09:00 in the job's time zone, as time.LoadLocation returns it.
func everyOtherFriday(first time.Time, pay core.Handler) core.Job {
	const week = 7 * 24 * time.Hour
	return core.Job{
		Name:     "payroll",
		Schedule: cron.MustParse("0 9 * * FRI", first.Location()),
		Start:    first,
		Handler: func(ctx context.Context, run core.Run) error {
			weeks := run.ScheduledAt.Sub(first).Round(week) / week // rounding absorbs clock changes
			isExtraRun := run.Manual && !run.Rerun
			if weeks%2 != 0 && !isExtraRun {
				return nil
			}
			return pay(ctx, run)
		},
	}
}
