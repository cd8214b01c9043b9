package overview

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// The job is due every hour, last ran at 01:00, and has a CatchUp of 30 minutes.
func TestWaitingSlot(t *testing.T) {
	on := func(clock string) int64 { return at(t, "1 "+clock) }
	pauseAll := func(from int64) func(*Job) {
		return func(j *Job) {
			j.Namespace.Pause = control.NamespacePause{From: from, Until: store.Forever, By: "kim" + store.ForAll}
		}
	}
	oneOff := func(j *Job) {
		j.Record.Definition.Schedule = core.At(store.Time(on("02:00"))).String()
		j.Record.Definition.Since = on("01:30")
	}
	stillRunning := func(j *Job) {
		j.Last.Status = store.StatusRunning
		j.Last.EndedAt = 0
		j.End = j.Now + 1000
	}
	longCatchUp := func(j *Job) { j.Record.Definition.CatchUp = 8 * time.Hour }
	neverRan := func(j *Job) { j.JobState = store.JobState{} }
	registeredLate := func(j *Job) { j.Record.Definition.Since = on("02:09") }
	both := func(first, second func(*Job)) func(*Job) {
		return func(j *Job) {
			first(j)
			second(j)
		}
	}
	manualRun := func(clock string) func(*Job) {
		return func(j *Job) {
			j.Newest = on(clock)
			j.Last = store.Attempt{Slot: j.Newest, Attempt: 1, Status: store.StatusSuccess, StartedAt: j.Newest, EndedAt: j.Newest + 1000, ByHand: true}
		}
	}

	for name, c := range map[string]struct {
		now    string
		change func(*Job)
		want   string // Job.Waiting as "waiting", Job.Missed as "flagged", and then Job.Holes by their reasons
	}{
		"granted":                     {"01:30", func(*Job) {}, ""},
		"as old as MaxLate":           {"02:01", func(*Job) {}, "waiting 02:00"},
		"older than MaxLate":          {"02:02", func(*Job) {}, "waiting 02:00 overdue"},
		"as old as CatchUp":           {"02:30", func(*Job) {}, "flagged 02:00, missed 02:00"},
		"only the newest slot waits":  {"03:02", longCatchUp, "waiting 03:00 overdue, flagged 02:00, missed 02:00"},
		"paused just after the slot":  {"02:10", pauseAll(on("02:00") + 1), "waiting 02:00 pause"},
		"aged out behind that pause":  {"02:30", pauseAll(on("02:00") + 1), "flagged 02:00, missed 02:00"},
		"paused at the slot":          {"02:10", pauseAll(on("02:00")), "paused 02:00"},
		"overlapped":                  {"02:10", stillRunning, "overlap 02:00"},
		"one-off behind a pause":      {"02:10", both(oneOff, pauseAll(on("01:40"))), "waiting 02:00 pause"},
		"one-off, aged out in pause":  {"02:30", both(oneOff, pauseAll(on("01:40"))), "flagged 02:00, missed 02:00"},
		"one-off behind a run":        {"02:10", both(oneOff, stillRunning), "waiting 02:00 run"},
		"one-off, aged out in a run":  {"02:30", both(oneOff, stillRunning), "flagged 02:00, missed 02:00"},
		"new job that will catch up":  {"02:10", both(neverRan, registeredLate), "waiting 02:00 overdue"},
		"new job, too late for that":  {"02:30", both(neverRan, registeredLate), ""},
		"replaced":                    {"02:50", manualRun("02:10"), "missed 02:00 replaced 02:10"},
		"replaced behind a pause":     {"02:50", both(pauseAll(on("02:05")), manualRun("02:10")), "missed 02:00 replaced 02:10"},
		"manual run after CatchUp":    {"02:50", manualRun("02:30"), "missed 02:00"},
		"manual run of a paused slot": {"02:50", both(pauseAll(on("01:55")), manualRun("02:10")), "paused 02:00"},
		"only the newest is replaced": {"03:50", both(longCatchUp, manualRun("03:10")), "missed 03:00 replaced 03:10, missed 02:00"},
		"new job, replaced":           {"02:50", both(registeredLate, manualRun("02:10")), "not known 02:00 replaced 02:10"},
		"CatchUp is not known":        {"02:02", func(j *Job) { j.Record.Definition = nil }, "flagged 02:00, missed 02:00"},
	} {
		const hourly = "0 * * * * UTC"
		last := store.Attempt{Slot: on("01:00"), Attempt: 1, Status: store.StatusSuccess, StartedAt: on("01:00"), EndedAt: on("01:01")}
		j := &Job{
			JobState:  store.JobState{Job: "j", Granted: true, Schedule: hourly, Newest: last.Slot, Last: last},
			Now:       on(c.now),
			Namespace: &control.Namespace{},
			Record: control.Job{Definition: &control.Definition{
				Schedule: hourly, Since: on("00:30"), Overlap: "skip", MaxLate: time.Minute, CatchUp: 30 * time.Minute,
			}},
		}
		c.change(j)

		var history []store.Attempt
		if j.Last.ByHand {
			history = []store.Attempt{j.Last, last}
		}
		j.Summarize(Schedule(j.ScheduleText()), history, len(history), true)

		var got []string
		add := func(what string, slot time.Time, detail string) {
			got = append(got, strings.TrimSpace(fmt.Sprint(what, slot.Format(" 15:04 "), detail)))
		}
		if w := j.JSON().Waiting; w != nil {
			detail := w.Obstacle
			if w.Overdue {
				detail += "overdue"
			}
			add("waiting", w.Slot, detail)
		}
		if j.Missed != 0 {
			add("flagged", store.Time(j.Missed), "")
		}
		for _, h := range j.JSON().Holes {
			detail := ""
			if h.ReplacedBy != nil {
				detail = h.ReplacedBy.Format("replaced 15:04")
			}
			add(h.Why, h.First, detail)
		}

		if text := strings.Join(got, ", "); text != c.want {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
	}
}
