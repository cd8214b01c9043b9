package overview

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// The job is due every hour and was registered at 00:30. Unless a case changes that, it last ran at
// 01:00 and the time is 02:30.
func TestMissedSlotsWithRecords(t *testing.T) {
	on := func(clock string) int64 { return at(t, "1 "+clock) }
	spans := control.Spans{{From: on("01:30"), Until: on("02:10")}}
	runAt := func(j *Job, clock string) {
		j.Newest = on(clock)
		j.Last = store.Attempt{Slot: j.Newest, Attempt: 1, Status: store.StatusSuccess, StartedAt: j.Newest, EndedAt: j.Newest + 1000}
	}

	for name, c := range map[string]struct {
		change  func(*Job)
		flagged bool   // Job.Missed is set
		holes   string // the reason and the first slot of each hole
	}{
		"missed": {func(*Job) {}, true, "missed 02:00"},
		"long jitter": {func(j *Job) {
			j.Now = on("02:10")
			j.Record.Definition.Jitter = 20 * time.Minute
			j.Record.Definition.MaxLate = 21 * time.Minute
		}, false, ""},
		"during an attempt that is not in the history": {func(j *Job) {
			j.Last.Attempt = 2
			j.Last.StartedAt = on("02:10")
			j.Last.EndedAt = on("02:20")
		}, false, "not known 02:00"},
		"before the registration":         {func(j *Job) { j.Schedule, j.Record.Definition.Since = "", on("02:10") }, false, "not known 02:00"},
		"last run shows the schedule":     {func(j *Job) { j.Record.Definition.Since = on("02:10") }, true, "missed 02:00"},
		"before a change of the schedule": {func(j *Job) { j.Schedule, j.Record.Definition.Since = "0 1 * * * UTC", on("02:10") }, false, ""},
		"first slot of a new schedule":    {func(j *Job) { j.Schedule, j.Record.Definition.Since = "0 1 * * * UTC", on("01:30") }, true, "missed 02:00"},
		"rolled back":                     {func(j *Job) { j.Schedule = "0 1 * * * UTC" }, false, ""},
		"never ran":                       {func(j *Job) { j.JobState, j.Now = store.JobState{Job: "j"}, on("01:30") }, true, "missed 01:00"},
		"not due yet":                     {func(j *Job) { j.JobState, j.Now = store.JobState{Job: "j"}, on("00:50") }, false, ""},
		"first slot, and a run since":     {func(j *Job) { runAt(j, "02:00") }, false, "missed 01:00"},
		"first slot no longer in history": {func(j *Job) { runAt(j, "02:00"); j.HistorySize = 1 }, false, ""},
		"after the end":                   {func(j *Job) { j.Record.Definition.End = on("01:59") }, false, ""},
		"at the end":                      {func(j *Job) { j.Now, j.Record.Definition.End = on("05:30"), on("02:00") }, true, "missed 02:00"},
		"before the start":                {func(j *Job) { j.JobState, j.Record.Definition.Start = store.JobState{Job: "j"}, on("02:01") }, false, ""},
		"end extended afterwards":         {func(j *Job) { j.Record.Definition.WidenedAt = on("02:10") }, false, "not known 02:00"},
		"earlier pause of the job":        {func(j *Job) { j.Record.Pauses = spans }, false, "paused 02:00"},
		"earlier pause of the namespace":  {func(j *Job) { j.Namespace.Pauses = spans }, false, "paused 02:00"},
		"namespace pause": {func(j *Job) {
			j.Namespace.Pause = control.NamespacePause{From: on("01:30"), Until: store.Forever, By: "kim"}
		}, false, "paused 02:00"},
		"exempt from the namespace pause": {func(j *Job) {
			j.Namespace.Pause = control.NamespacePause{From: on("01:30"), Until: store.Forever, By: "kim", Exempt: map[string]int64{"j": on("01:40")}}
		}, true, "missed 02:00"},
	} {
		t.Run(name, func(t *testing.T) {
			const hourly = "0 * * * * UTC"
			j := &Job{
				JobState:  store.JobState{Job: "j", Granted: true, Schedule: hourly, HistorySize: 100},
				Now:       on("02:30"),
				Namespace: &control.Namespace{},
				Record:    control.Job{Definition: &control.Definition{Schedule: hourly, Since: on("00:30"), Overlap: "skip", HistorySize: 100}},
			}
			runAt(j, "01:00")
			c.change(j)

			s := Schedule(j.ScheduleText())
			var holes []string
			j.Summarize(s, j.LastAttempts(), 20, true)
			for _, h := range j.Holes {
				holes = append(holes, h.Why+store.Time(h.First).Format(" 15:04"))
			}
			if flagged, got := j.Missed != 0, strings.Join(holes, ", "); flagged != c.flagged || got != c.holes {
				t.Errorf("flagged %v with holes %q, want %v with %q", flagged, got, c.flagged, c.holes)
			}
		})
	}
}

// limitedRecords is a store that cannot list control records, and reads them by key only if byKey
// is set.
type limitedRecords struct {
	*coretest.Store
	byKey bool
}

func (s limitedRecords) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	if !s.byKey || len(req.Keys) == 0 {
		return store.GetControlAnswer{}, store.ErrUnsupported
	}
	return s.Store.GetControl(ctx, req)
}

// All three jobs have a record, but "new" has no state, so only a listing of records finds it. Only its
// record shows that "removed" was forgotten.
func TestListFallsBack(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	for job, forgottenAt := range map[string]int64{"known": 0, "new": 0, "removed": 1} {
		record := control.Job{Definition: &control.Definition{Schedule: "every 1h"}, ForgottenAt: forgottenAt}
		encoded := control.Versioned[control.Job]{Value: record}.Encode(control.JobKey(job))
		_, err := s.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{encoded}})
		if err == nil && job != "new" {
			_, err = s.Pause(t.Context(), store.PauseRequest{Job: job, Until: store.Forever, By: "kim" + store.ForAll})
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	for want, s := range map[string]store.Store{
		"known(every 1h) new(every 1h) ": s,
		"known(every 1h) ":               limitedRecords{Store: s, byKey: true},
		"known() removed() ":             limitedRecords{Store: s},
	} {
		jobs, err := List(t.Context(), s, nil)
		got := ""
		for _, j := range jobs {
			got += fmt.Sprintf("%s(%s) ", j.Job, j.ScheduleText())
		}
		if err != nil || got != want {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
