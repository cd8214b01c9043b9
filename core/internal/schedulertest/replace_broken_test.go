package schedulertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// timetable is a schedule that panics after its end. Its warning shows how often it is validated.
type timetable struct {
	core.Schedule
	end time.Duration
}

func (timetable) Warnings() []string { return []string{"the table ends"} }

func (s timetable) Next(after time.Time) time.Time {
	if since(after) > s.end {
		panic("the table has ended")
	}
	return s.Schedule.Next(after)
}

// jobUntil returns a minutely job whose schedule has the same text for every end.
func (l *runLog) jobUntil(end time.Duration) core.Job {
	job := l.job("job", "v", time.Minute)
	job.Schedule = timetable{Schedule: job.Schedule, end: end}
	return job
}

// wantQuietReplace replaces a job that is unchanged, and checks that its warnings are not repeated.
func wantQuietReplace(t *testing.T, in *instance, job core.Job) {
	t.Helper()
	synctest.Wait()
	before := len(eventsOf[core.Warning](in))
	if before == 0 {
		t.Fatal("the job has caused no warning, so a repeated validation would go unnoticed")
	}

	mustChange(t, in.Replace(job))
	synctest.Wait()
	if repeated := eventsOf[core.Warning](in)[before:]; len(repeated) != 0 {
		t.Errorf("an unchanged Replace emitted %v, want no warning", repeated)
	}
}

func TestReplaceRepairsABrokenSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l runLog
		in := newWorld(t, model.Options{}).start(core.Options{})
		mustChange(t, in.Sync("", []core.Job{l.jobUntil(90 * time.Second)}))

		at(150 * time.Second)
		mustChange(t, in.Sync("", []core.Job{l.jobUntil(90 * time.Second)}))
		synctest.Wait()
		if broken := eventsOf[core.ScheduleBroken](in); len(broken) != 1 {
			t.Errorf("ScheduleBroken events = %v, want 1, which a periodic Sync does not repeat", broken)
		}

		mustChange(t, in.Replace(l.jobUntil(time.Hour)))
		at(190 * time.Second)
		l.check(t, "job v 1m0s", "job v 3m0s")

		wantQuietReplace(t, in, l.jobUntil(time.Hour))
	})
}

func TestUnchangedReplaceRepeatsNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l runLog
		in := newWorld(t, model.Options{}).start(core.Options{})
		mustChange(t, in.Sync("", []core.Job{l.jobUntil(time.Hour)}))
		wantQuietReplace(t, in, l.jobUntil(time.Hour))
	})
}

func TestSyncRestoresTheVersionBeforeABrokenOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l runLog
		in := newWorld(t, model.Options{}).start(core.Options{})
		for _, end := range []time.Duration{time.Hour, -time.Hour, time.Hour} {
			mustChange(t, in.Sync("", []core.Job{l.jobUntil(end)}))
		}

		at(70 * time.Second)
		l.check(t, "job v 1m0s")
	})
}
