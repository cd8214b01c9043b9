package jobsfile

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// retryWarnings returns a warning if the job's schedule is too frequent for any retry. retryFor is the
// job's resolved setting. [core.CheckTiming] omits this warning, because a service that sets RetryFor for
// all jobs would log it for each frequent one.
func retryWarnings(job Job, retryFor time.Duration) []string {
	if retryFor <= 0 {
		return nil
	}

	hasLastSlot := !job.End.IsZero() // no later slot limits the retries of the last one
	if hasLastSlot || hasGapAbove(job.Schedule, control.MaxGapWithoutRetry, time.Now()) {
		return nil
	}

	const format = "retry-for (%s) has no effect, because a retry needs slots that are more than %s apart; " +
		"disable it for this job, or schedule the slots further apart"
	return []string{fmt.Sprintf(format, store.FormatDuration(retryFor), store.FormatDuration(control.MaxGapWithoutRetry))}
}

// hasGapAbove reports whether s goes without a slot for longer than limit in the year after from. limit
// must be at least a minute. A year can have millions of slots, so the function samples each minute of an
// hour, each hour of a day and each day of the year, which covers the fields of a cron expression.
func hasGapAbove(s core.Schedule, limit time.Duration, from time.Time) bool {
	const day = 24 * time.Hour
	for _, field := range []struct{ step, period time.Duration }{
		{step: time.Minute, period: time.Hour},
		{step: time.Hour, period: day},
		{step: day, period: 366 * day},
	} {
		for offset := time.Duration(0); offset < field.period; offset += field.step {
			at := from.Add(offset)
			next := s.Next(at)
			if next.IsZero() || next.Sub(s.Prev(at)) > limit {
				return true
			}
		}
	}
	return false
}
