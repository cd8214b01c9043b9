package schedulertest

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// hourlyJobs returns n jobs that are all due at every full hour.
func hourlyJobs(n int, jitter time.Duration, h core.Handler) []core.Job {
	jobs := make([]core.Job, n)
	for i := range jobs {
		jobs[i] = hourly(h)
		jobs[i].Name = fmt.Sprint("job ", i)
		jobs[i].Timing.Jitter = jitter
	}
	return jobs
}

// TestHostThatHangsWinsNoFurtherJob starts two healthy instances beside one that holds a hanging run.
func TestHostThatHangsWinsNoFurtherJob(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		hangs := w.working(1000 * time.Hour)
		faulty := w.start(core.Options{}, hourly(hangs))

		at(time.Hour + time.Minute)
		for _, job := range hourlyJobs(30, 0, hangs) {
			ok(t, faulty.Add(job))
		}
		for range 2 {
			w.start(core.Options{}, hourlyJobs(30, 0, w.working(time.Second))...)
		}

		at(6*time.Hour + time.Minute)
		if n := len(eventsOf[core.Started](faulty)); n != 1 {
			t.Errorf("the faulty instance started %d runs, want only its first", n)
		}
		w.wantRuns(1+5*30, 0)
	})
}

// startsBesideLongRun runs 60 short jobs on a single instance, beside a run from 01:00 to 02:30. It returns
// the earliest and the latest delay of their starts, for the slots at 02:00 and at 03:00.
func startsBesideLongRun(w *world, timing core.Timing) (earliest, latest [2]time.Duration) {
	long := hourly(w.working(90 * time.Minute))
	in := w.start(core.Options{}, long)

	at(time.Hour + time.Minute)
	for _, job := range hourlyJobs(60, timing.Jitter, w.working(0)) {
		job.Timing.MaxLate = timing.MaxLate
		ok(w.t, in.Add(job))
	}
	at(3*time.Hour + 30*time.Minute)

	earliest = [2]time.Duration{time.Hour, time.Hour}
	w.wantRuns(2+2*60, 0)
	for _, run := range w.ran() {
		if run.Job != long.Name {
			i := run.ScheduledAt.Hour() - 2
			delay := run.begin.Sub(run.ScheduledAt)
			earliest[i] = min(earliest[i], delay)
			latest[i] = max(latest[i], delay)
		}
	}
	return earliest, latest
}

func TestSingleInstanceClaimsLastOnlyDuringTheLongRun(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		earliest, latest := startsBesideLongRun(w, core.Timing{})
		if earliest[0] < 1900*time.Millisecond || latest[0] > 2100*time.Millisecond {
			t.Errorf("during the long run, the jobs started after %v to %v, want 2s", earliest[0], latest[0])
		}
		if earliest[1] > 1500*time.Millisecond {
			t.Errorf("after the long run, the first job started after %v, want less than 1.5s", earliest[1])
		}
	})
}

func TestLongJitterStaysSpreadBesideALongRun(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		earliest, latest := startsBesideLongRun(w, core.Timing{Jitter: 20 * time.Minute, MaxLate: 21 * time.Minute})
		if spread := latest[0] - earliest[0]; spread < 5*time.Minute {
			t.Errorf("the jobs started within %v, want at least 5m", spread)
		}
	})
}

func TestClaimingLastLeavesTimeBeforeMaxLate(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		earliest, _ := startsBesideLongRun(w, core.Timing{Jitter: 2 * time.Second, MaxLate: 2100 * time.Millisecond})
		if want := 1100 * time.Millisecond; earliest[0].Round(100*time.Millisecond) != want {
			t.Errorf("the first job started after %v, want %v", earliest[0], want)
		}
	})
}
