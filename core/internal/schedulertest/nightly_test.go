package schedulertest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// With default settings, a rare job is caught up for longer than five minutes if it was deployed at its
// slot. The tests begin at 00:30, and the slot is at 01:00.

func (w *world) cronJob(expression string) core.Job {
	return core.Job{Name: "job", Schedule: cron.MustParse(expression, time.UTC), Handler: w.working(time.Second)}
}

func (w *world) nightly() core.Job { return w.cronJob("0 1 * * *") }

func TestDefaultCatchUpFollowsTheInterval(t *testing.T) {
	const ran, missed = "ran 1", "missed 1-1"
	for name, tt := range map[string]struct {
		schedule string
		timing   core.Timing
		late     time.Duration
		want     string
	}{
		"hourly, within 5 minutes":        {"0 * * * *", core.Timing{}, 4 * time.Minute, ran},
		"hourly, after 5 minutes":         {"0 * * * *", core.Timing{}, 6 * time.Minute, missed},
		"every 6 hours, within a twelfth": {"0 1/6 * * *", core.Timing{}, 29 * time.Minute, ran},
		"every 6 hours, after a twelfth":  {"0 1/6 * * *", core.Timing{}, 30 * time.Minute, missed},
		"nightly, within 2 hours":         {"0 1 * * *", core.Timing{}, 119 * time.Minute, ran},
		"monthly, after 2 hours":          {"0 1 1 * *", core.Timing{}, 2 * time.Hour, missed},
		"NoCatchUpWhenNew":                {"0 1 * * *", core.Timing{NoCatchUpWhenNew: true}, time.Hour, ran},
		"one attempt":                     {"0 1 * * *", core.Timing{MaxAttempts: 1}, 6 * time.Minute, missed},
		"explicit CatchUp":                {"0 1 * * *", core.Timing{CatchUp: 5 * time.Minute}, 6 * time.Minute, missed},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				job := w.cronJob(tt.schedule)
				job.Timing = tt.timing
				w.register(w.st, job)
				w.checkRestart(time.Hour+tt.late, w.st, job, tt.want)
			})
		})
	}
}

func TestNightlyJobOutlastsAnOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		in := w.start(core.Options{}, w.nightly())
		at(50 * time.Minute)
		in.link.set(cut)
		at(80 * time.Minute)
		in.link.set(whole)

		time.Sleep(time.Minute)
		w.wantHistory("job", "1h0m0s/1 success")
		w.wantMissed(in)
	})
}

func TestNightlyJobThatIsReplacedOutlastsAnOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		in := w.start(core.Options{}, w.nightly())
		at(50 * time.Minute)
		in.link.set(cut)
		at(70 * time.Minute)
		ok(t, in.Replace(w.nightly()))
		at(80 * time.Minute)
		in.link.set(whole)

		time.Sleep(time.Minute)
		w.wantHistory("job", "1h0m0s/1 success")
	})
}

func TestNightlyJobThatWasNotDeployedKeepsFiveMinutes(t *testing.T) {
	other := core.Job{Name: "other", Schedule: core.Manual, Handler: func(context.Context, core.Run) error { return nil }}

	// Each function is called at 00:30, and returns by 01:30.
	for name, prepare := range map[string]func(*world){
		"first deploy":     func(*world) {},
		"changed schedule": func(w *world) { w.register(w.st, w.cronJob("0 4 * * *")) },
		"change rolled back after the slot": func(w *world) {
			w.register(w.st, w.nightly())
			w.register(w.st, w.cronJob("0 4 * * *"))
		},
		"emptied store": func(w *world) {
			w.register(w.st, w.nightly())
			w.st = model.New(model.Options{})
		},
		"paused over the slot": func(w *world) {
			w.register(w.st, w.nightly())
			w.pauseAll(0)
			at(70 * time.Minute)
			w.resumeAll()
		},
		"paused by name over the slot, and again later": func(w *world) {
			w.register(w.st, w.nightly())
			kim := operator.Operator{Store: w.st, Who: "kim", Why: "migration"}
			for _, length := range []time.Duration{40 * time.Minute, time.Minute} {
				_, err := kim.Pause(w.t.Context(), "job", length)
				ok(w.t, err)
				time.Sleep(length + time.Minute)
			}
		},
		"forgotten": func(w *world) {
			w.register(w.st, w.nightly())
			ok(w.t, operator.Operator{Store: w.st}.Forget(w.t.Context(), "job"))
		},
		"removed and added again": func(w *world) {
			in := w.deploy(w.st, w.nightly(), other)
			at(50 * time.Minute)
			ok(w.t, in.Remove("job"))
			at(80 * time.Minute)
			ok(w.t, in.Add(w.nightly()))
			time.Sleep(time.Minute)
			in.stop()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				prepare(w)

				// The second start finds the registration of the first.
				w.runBetween(90*time.Minute, 92*time.Minute, w.st, w.nightly())
				w.runBetween(95*time.Minute, 97*time.Minute, w.st, w.nightly())
				w.wantRuns(0, 0)
			})
		})
	}
}

func TestRestartKeepsRunsSpreadWithinALongJitter(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var jobs []core.Job
		for i := range 60 {
			job := w.nightly()
			job.Name = fmt.Sprint("job ", i)
			job.Timing = core.Timing{Jitter: time.Hour, MaxLate: 61 * time.Minute}
			jobs = append(jobs, job)
		}

		first := w.deploy(w.st, jobs...)
		at(59 * time.Minute)
		first.stop()
		at(100 * time.Minute)
		w.deploy(w.st, jobs...)

		at(2 * time.Hour)
		w.wantRuns(len(jobs), 0)

		startsAt := map[time.Time]int{}
		for _, run := range w.ran() {
			startsAt[run.begin]++
		}
		if burst := slices.Max(slices.Collect(maps.Values(startsAt))); burst > 5 {
			t.Errorf("%d runs started together, want them spread", burst)
		}
	})
}
