package overview_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// retriedJob returns an hourly job whose runs take the given time, and fail until retry succeedsAt.
func (f *fleet) retriedJob(takes time.Duration, succeedsAt int) core.Job {
	j := f.job("j", "1 * * * *", 0)
	j.Timing = core.Timing{RetryFor: 25 * time.Minute, CatchUp: core.Disabled}
	j.Handler = func(ctx context.Context, run core.Run) error {
		if err := work(ctx, takes); err != nil || run.Retry == succeedsAt {
			return err
		}
		return errors.New("the relay is down")
	}
	return j
}

// summary returns the job j as tools see it, and its history.
func (f *fleet) summary() (*overview.Job, []store.Attempt) {
	jobs, err := overview.List(f.Context(), f.store, []string{"j"})
	f.must(err)
	attempts, err := operator.History(f.Context(), f.store, "j", 100)
	f.must(err)
	jobs[0].Summarize(overview.Schedule(jobs[0].ScheduleText()), attempts, 100, true)
	return &jobs[0], attempts
}

func TestJobFailsUntilRetrySucceeds(t *testing.T) {
	for _, size := range []int{1, 4} { // with 4, the history ends with a retry
		wantAlarms(t, fmt.Sprint("HistorySize ", size), "00:03 j failed, 00:13 j well, 01:06 j missed", func(f *fleet) {
			j := f.retriedJob(2*time.Minute, 2)
			j.Timing.HistorySize = size
			f.start(2, j)
			f.watch(8 * time.Minute)    // covers retry 1 and the delays around it
			time.Sleep(4 * time.Minute) // retry 2 ends at a time that depends on the sweeps
			f.watch(18 * time.Minute)

			job, attempts := f.summary()
			if slots := overview.Slots(attempts, job.Holes); len(slots) != 1 || slots[0].At%1000 != 0 {
				f.Errorf("got the slots %+v, want only the scheduled slot", slots)
			}
			if repeats := job.SuccessfulReruns(attempts); len(repeats) != 0 {
				f.Errorf("got the re-runs %v, want none", repeats)
			}

			f.stopAll() // a retry must not pass for a run of another schedule, which would excuse the next slot
			f.watch(40 * time.Minute)
			f.start(1, j)
			time.Sleep(80 * time.Minute)

			job, _ = f.summary()
			missedOne := len(job.Holes) == 1 && job.Holes[0].Why == overview.HoleMissed
			if size > 1 && !missedOne {
				f.Errorf("got the holes %+v, want the missed slot between the retried ones", job.Holes)
			}
		})
	}
}

// Each case changes something while retry 4 of a job that always fails is pending. The slot is at 00:01,
// so retries end at 00:26. Their due times have jitter, so want omits the last digits of those.
func TestPendingRetry(t *testing.T) {
	const neverSucceeds = -1
	pause := func(d time.Duration) func(*fleet) {
		return func(f *fleet) {
			_, err := operator.Operator{Store: f.store, Who: "kim"}.Pause(f.Context(), "j", d)
			f.must(err)
		}
	}
	redeploy := func(change func(*fleet, *core.Job)) func(*fleet) {
		return func(f *fleet) {
			j := f.retriedJob(0, neverSucceeds)
			change(f, &j)
			f.stopAll()
			f.start(1, j)
		}
	}

	for name, c := range map[string]struct {
		change func(*fleet)
		wait   time.Duration
		want   string // the start of the description; empty if no retry is pending
	}{
		"pending":         {func(*fleet) {}, 0, "retry 4 is due at 00:1"},
		"no instance":     {(*fleet).stopAll, 10 * time.Minute, "retry 4 has been due since 00:1"},
		"limit passed":    {(*fleet).stopAll, 20 * time.Minute, ""},
		"short pause":     {pause(time.Minute), 0, "retry 4 is due at 00:1"},
		"pause":           {pause(12 * time.Minute), 0, "retry 4 is held by the pause until 00:"},
		"long pause":      {pause(time.Hour), 0, "retry 4 is held by the pause, and is dropped unless the job is resumed before 00:26"},
		"setting removed": {redeploy(func(_ *fleet, j *core.Job) { j.Timing.RetryFor = 0 }), time.Minute, ""},
		"slot removed":    {redeploy(func(f *fleet, j *core.Job) { j.Schedule = f.job("j", "59 * * * *", 0).Schedule }), time.Minute, ""},
		"manual run": {func(f *fleet) {
			_, err := operator.Trigger(f.Context(), operator.Operator{Store: f.store, Who: "kim"}, operator.TriggerRequest{Job: "j"}, overview.TriggerSchedule)
			f.must(err)
		}, time.Minute, ""},
	} {
		wantAlarms(t, name, "", func(f *fleet) {
			f.start(1, f.retriedJob(0, neverSucceeds))
			time.Sleep(40 * time.Second)
			for job, _ := f.summary(); job.Retry == nil || job.Retry.Number < 4; job, _ = f.summary() {
				time.Sleep(5 * time.Second)
				if job.Now%time.Hour.Milliseconds() > (30 * time.Minute).Milliseconds() {
					f.Fatal("retry 4 was never pending")
				}
			}

			c.change(f)
			time.Sleep(c.wait)

			job, _ := f.summary()
			got := ""
			if job.Retry != nil {
				got = job.Retry.Describe(func(ms int64) string { return store.Time(ms).Format("15:04") })
				job.Record.ForgottenAt = job.Now
				if !job.Paused() && job.FindRetry(overview.Schedule(job.ScheduleText())) != nil {
					f.Error("a forgotten job has a pending retry")
				}
			}
			if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
				f.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
