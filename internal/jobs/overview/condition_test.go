package overview

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Unless a case changes it, the job is due every hour, and its runs at 00:00 and 01:00 on day 1 succeeded.
func TestCause(t *testing.T) {
	type fixture struct {
		Job
		Evidence
		before store.Attempt // the run at 00:00
	}
	type change = func(*fixture)

	on := func(clock string) int64 { return at(t, "1 "+clock) }
	schedule := func(text string) change {
		return func(f *fixture) { f.JobState.Schedule, f.Record.Definition.Schedule = text, text }
	}
	ended := func(status store.Status, text string) change {
		return func(f *fixture) { f.Last.Status, f.Last.Error = status, text }
	}
	pause := func(from string, until int64) change {
		return func(f *fixture) { f.Pause = store.Pause{From: on(from), Until: until, By: "kim"} }
	}

	var (
		minutely = schedule("* * * * * UTC")
		local    = schedule("0 * * * * Local")
		oneOff   = func(f *fixture) {
			schedule(core.At(store.Time(on("02:00"))).String())(f)
			f.JobState = store.JobState{}
		}
		failed  = ended(store.StatusFailed, "exit status 2")
		running = func(f *fixture) {
			f.Unfinished = true
			f.Last.Status = store.StatusRunning
			f.Last.EndedAt = 0
			f.End = f.Now + 1000
		}
		crashed = func(f *fixture) {
			running(f)
			f.End = on("01:01")
		}
		handedOver = func(f *fixture) {
			f.Unfinished = true
			f.Last.Status = store.StatusInterrupted
			f.Last.HandedOver = true
		}
		slowBefore = func(f *fixture) { f.before.StartedAt = f.before.EndedAt - (90 * time.Minute).Milliseconds() }
		failBefore = func(f *fixture) { f.before.Status = store.StatusFailed }
		catchUp    = func(f *fixture) { f.Record.Definition.CatchUp = 30 * time.Minute }
		extended   = func(f *fixture) {
			f.Record.Definition.ExtendedCatchUp = 30 * time.Minute
			f.Record.Definition.NoMaxRuns = true
		}
		noMaxRuns = func(f *fixture) {
			catchUp(f)
			f.Record.Definition.NoMaxRuns = true
		}
		registered = func(f *fixture) { f.Record.Definition.Since = on("02:10") }
		isLocal    = func(f *fixture) { f.IsLocal = true }
		overlap    = func(f *fixture) { f.Record.Definition.Overlap = "allow" }
		forgotten  = func(f *fixture) { f.Record.ForgottenAt = on("01:30") }
		claimOnly  = func(f *fixture) { f.HasLeases = false }
	)

	for name, c := range map[string]struct {
		now     string // the day of the month, and the time
		changes []change
		want    string // the state and, if there is a finding, its cause and slot or "unchecked"
	}{
		"well":                                {"1 01:30", nil, "success"},
		"missed less than five minutes ago":   {"1 02:04", nil, "missed"},
		"missed":                              {"1 02:05", nil, "missed missed 02:00"},
		"the first missed slot is named":      {"1 07:02", nil, "missed missed 02:00"},
		"frequent, short outage":              {"1 01:05", []change{minutely}, "missed"},
		"frequent, long outage":               {"1 01:07", []change{minutely}, "missed missed 01:01"},
		"within CatchUp":                      {"1 02:29", []change{catchUp}, "waiting"},
		"frequent, within CatchUp":            {"1 01:30", []change{minutely, catchUp}, "missed"},
		"beyond CatchUp":                      {"1 02:30", []change{catchUp}, "missed missed 02:00"},
		"never ran":                           {"1 02:05", []change{func(f *fixture) { f.JobState = store.JobState{} }}, "missed missed 00:00"},
		"one-off":                             {"1 02:05", []change{oneOff}, "missed missed 02:00"},
		"one-off, forgotten":                  {"1 02:05", []change{oneOff, forgotten}, "gone"},
		"forgotten":                           {"1 02:05", []change{forgotten}, "missed"},
		"inactive":                            {"9 02:05", []change{failed}, "gone"},
		"not inactive for its own instance":   {"9 02:05", []change{isLocal}, "missed missed 02:00"},
		"paused after a missed slot":          {"1 02:30", []change{pause("02:10", store.Forever)}, "paused"},
		"just resumed":                        {"1 03:03", []change{minutely, pause("01:01", on("03:00"))}, "missed"},
		"not run since the resume":            {"1 03:05", []change{minutely, pause("01:01", on("03:00"))}, "missed missed 03:00"},
		"just crashed":                        {"1 01:05", []change{crashed}, "waiting"},
		"crashed, no holder":                  {"1 01:06", []change{crashed}, "waiting missed 01:00"},
		"crashed, within CatchUp":             {"1 01:30", []change{crashed, catchUp}, "waiting"},
		"crashed, just resumed":               {"1 01:34", []change{crashed, pause("01:02", on("01:30"))}, "waiting"},
		"crashed, no holder since the resume": {"1 01:35", []change{crashed, pause("01:02", on("01:30"))}, "waiting missed 01:00"},
		"just handed over":                    {"1 01:05", []change{handedOver}, "waiting"},
		"handed over, no holder":              {"1 01:06", []change{handedOver}, "waiting missed 01:00"},

		"extended catch-up, just overdue":    {"1 02:04", []change{extended}, "waiting"},
		"extended catch-up, alerts as usual": {"1 02:05", []change{extended}, "waiting missed 02:00"},
		"extended catch-up, just resumed":    {"1 02:16", []change{extended, pause("02:01", on("02:10"))}, "waiting"},

		"no MaxRuns, just overdue":          {"1 02:06", []change{noMaxRuns}, "waiting"},
		"no MaxRuns, overdue":               {"1 02:07", []change{noMaxRuns}, "waiting missed 02:00"},
		"no MaxRuns, frequent":              {"1 01:07", []change{noMaxRuns, minutely}, "missed missed 01:01"},
		"no MaxRuns, crashed":               {"1 01:06", []change{noMaxRuns, crashed}, "waiting missed 01:00"},
		"no MaxRuns, about to be caught up": {"1 02:07", []change{noMaxRuns, isLocal}, "waiting"},
		"no MaxRuns, about to be restarted": {"1 01:06", []change{noMaxRuns, crashed, isLocal}, "waiting"},
		"no MaxRuns, never restarted":       {"1 01:31", []change{noMaxRuns, crashed, isLocal}, "waiting missed 01:00"},
		"no MaxRuns, claim-only":            {"1 02:07", []change{noMaxRuns, claimOnly}, "waiting unchecked"},
		"no MaxRuns, just registered":       {"1 02:16", []change{noMaxRuns, registered}, "waiting"},
		"no MaxRuns, registered":            {"1 02:17", []change{noMaxRuns, registered}, "waiting missed 02:00"},
		"no MaxRuns, just resumed":          {"1 02:16", []change{noMaxRuns, pause("02:01", on("02:10"))}, "waiting"},
		"no MaxRuns, resumed":               {"1 02:17", []change{noMaxRuns, pause("02:01", on("02:10"))}, "waiting missed 02:00"},

		"skipped slots for an hour":       {"1 02:00", []change{minutely, running}, "running"},
		"blocked":                         {"1 02:01", []change{running}, "running blocked 01:00"},
		"long, but nothing skipped":       {"1 23:00", []change{schedule("0 1 * * * UTC"), running}, "running"},
		"twice the longest success":       {"1 04:00", []change{running, slowBefore}, "running"},
		"more than twice":                 {"1 04:01", []change{running, slowBefore}, "running blocked 01:00"},
		"a long failure is no precedent":  {"1 02:01", []change{running, slowBefore, failBefore}, "running blocked 01:00"},
		"blocked and paused":              {"1 03:30", []change{running, pause("03:10", store.Forever)}, "running"},
		"overlap allowed, a slot was due": {"1 02:05", []change{running, overlap}, "running missed 02:00"},

		"failed":                 {"1 01:30", []change{failed}, "failed failed 01:00"},
		"died":                   {"1 01:30", []change{ended(store.StatusInterrupted, "")}, "interrupted failed 01:00"},
		"stopped by an operator": {"1 01:30", []change{ended(store.StatusInterrupted, control.StoppedBy+"kim")}, "interrupted"},
		"recovered":              {"1 01:30", []change{failBefore}, "success"},
		"failed, running again":  {"1 01:30", []change{failBefore, running}, "running failed 00:00"},
		"failed, then a crash":   {"1 01:02", []change{failBefore, crashed}, "waiting failed 00:00"},
		"failed, just missed":    {"1 02:04", []change{failed}, "missed failed 01:00"},
		"failed, then missed":    {"1 02:05", []change{failed}, "missed missed 02:00"},
		"failed and paused":      {"1 01:30", []change{failed, pause("01:10", store.Forever)}, "paused"},

		"local zone":         {"1 05:00", []change{local}, "success unchecked"},
		"local zone, failed": {"1 05:00", []change{local, failed}, "failed failed 01:00"},
		"local zone, paused": {"1 05:00", []change{local, pause("01:10", store.Forever)}, "paused"},
		"claim-only":         {"1 02:05", []change{claimOnly}, "missed unchecked"},
		"claim-only, failed": {"1 01:30", []change{claimOnly, failed}, "failed failed 01:00"},
	} {
		const hourly = "0 * * * * UTC"
		success := func(slot int64) store.Attempt {
			return store.Attempt{Slot: slot, Attempt: 1, Status: store.StatusSuccess, StartedAt: slot, EndedAt: slot + 60_000}
		}
		f := &fixture{Evidence: Evidence{HasLeases: true}, before: success(on("00:00"))}
		f.JobState = store.JobState{Granted: true, Schedule: hourly, Newest: on("01:00"), Last: success(on("01:00"))}
		f.Now = at(t, c.now)
		f.Record.Definition = &control.Definition{Schedule: hourly, Since: on("00:00") - 1, Overlap: "skip", MaxLate: time.Minute}

		for _, change := range c.changes {
			change(f)
		}
		f.Evidence.Schedule = Schedule(f.ScheduleText())
		if f.Granted {
			f.Attempts = []store.Attempt{f.Last, f.before}
		}

		condition := f.Classify(f.Evidence)
		got := []string{condition.State}
		switch found := condition.Finding; {
		case found == nil:
		case found.Unchecked:
			got = append(got, "unchecked")
		default:
			got = append(got, string(found.Cause), store.Time(found.Slot).Format("15:04"))
		}
		if text := strings.Join(got, " "); text != c.want {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
	}
}
