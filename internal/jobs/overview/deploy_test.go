package overview

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// One schedule was registered at 00:40, and other instances have had the schedule halfPast.
func TestTwoSchedules(t *testing.T) {
	const onTheHour, halfPast, nightly = "0 * * * * UTC", "30 * * * * UTC", "0 6 * * * UTC"
	for name, c := range map[string]struct {
		registered string // the schedule
		ran        string // the slots that ran, newest first
		now        string
		holes      string // the slots that did not run, with the reason
		flagged    bool   // Job.Missed is set
	}{
		"both run":                       {onTheHour, "03:00 02:30 02:00 01:30 01:00", "03:10", "", false},
		"the canary was away":            {onTheHour, "04:00 03:30 02:30 01:30 01:00", "04:10", "not known 02:00-03:00", false},
		"missed after the deploy":        {onTheHour, "04:00 02:00 01:30 01:00", "04:10", "missed 03:00-03:00", false},
		"missed before the other ran":    {onTheHour, "05:00 04:30 04:00 03:00 01:00", "05:10", "missed 02:00-02:00", false},
		"first slot after the deploy":    {onTheHour, "02:00 00:30", "02:10", "missed 01:00-01:00", false},
		"an old instance ran last":       {nightly, "01:30 00:30", "05:00", "not known 02:30-04:30", false},
		"neither schedule has run since": {nightly, "01:30 00:30", "07:00", "missed 06:30-06:30, not known 02:30-05:30", true},
	} {
		var attempts []store.Attempt
		for clock := range strings.FieldsSeq(c.ran) {
			slot := at(t, "1 "+clock)
			attempts = append(attempts, store.Attempt{Slot: slot, Attempt: 1, Status: store.StatusSuccess, StartedAt: slot, EndedAt: slot + 1000})
		}

		j := &Job{
			JobState: store.JobState{Job: "j", Granted: true, Schedule: halfPast, HistorySize: 100, Newest: attempts[0].Slot, Last: attempts[0]},
			Record:   control.Job{Definition: &control.Definition{Schedule: c.registered, Since: at(t, "1 00:40"), MaxLate: time.Minute, HistorySize: 100}},
			Now:      at(t, "1 "+c.now),
		}
		if hasSlot(Schedule(c.registered), j.Newest) {
			j.Schedule = c.registered
		}

		j.Summarize(Schedule(j.ScheduleText()), attempts, 20, true)
		var holes []string
		for _, h := range j.Holes {
			holes = append(holes, h.Why+store.Time(h.First).Format(" 15:04")+store.Time(h.Last).Format("-15:04"))
		}
		if got := strings.Join(holes, ", "); got != c.holes || (j.Missed != 0) != c.flagged {
			t.Errorf("%s: holes %q, flagged %v; want %q, %v", name, got, j.Missed != 0, c.holes, c.flagged)
		}
	}
}
