package operator

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Unless a case changes it, the job was forgotten ten hours ago, and the minimum age is one hour. A job
// without a definition is assumed to have a CatchUp of a week, or 168 hours.
func TestEvaluatePrune(t *testing.T) {
	const hour, now = int64(3600_000), int64(1000 * 3600_000)
	const forgottenAt, tolerance = now - 10*hour, 20_000
	type facts struct {
		storedJob
		namespace control.Namespace
	}

	for name, c := range map[string]struct {
		change func(*facts)
		age    int64 // now - before
		keep   KeepReason
	}{
		"old enough":         {func(*facts) {}, hour, ""},
		"never ran":          {func(f *facts) { f.state = store.JobState{} }, hour, ""},
		"damaged":            {func(f *facts) { f.damaged = true }, 0, KeepDamaged},
		"registered again":   {func(f *facts) { f.record.ForgottenAt = 0 }, 0, KeepNotForgotten},
		"ran again":          {func(f *facts) { f.state.Last.StartedAt = forgottenAt + 1 }, 0, KeepRanSinceForgotten},
		"exactly the age":    {func(f *facts) { f.record.ForgottenAt = now - hour }, 0, KeepForgottenRecently},
		"CatchUp has passed": {func(f *facts) { f.record.Definition.CatchUp = 9 * time.Hour }, 9*hour + tolerance, ""},
		"within tolerance":   {func(f *facts) { f.record.Definition.CatchUp = 10*time.Hour - 20*time.Second }, 0, KeepWithinCatchUp},
		"within MaxLate":     {func(f *facts) { f.record.Definition.MaxLate = 11 * time.Hour }, 0, KeepWithinCatchUp},
		"AtShutdown":         {func(f *facts) { f.record.AtShutdown = &control.Definition{CatchUp: 11 * time.Hour} }, 0, KeepWithinCatchUp},
		"no definition":      {func(f *facts) { f.record.Definition = nil }, 0, KeepUnknownCatchUp},
		"old, no definition": {func(f *facts) { f.record, f.state = control.Job{ForgottenAt: now - 169*hour}, store.JobState{} }, 168*hour + tolerance, ""},
		"unfinished":         {func(f *facts) { f.state.Unfinished = true }, 0, KeepUnfinished},
		"mark of pause -all": {func(f *facts) { f.state.Pause = store.Pause{From: 1, Until: store.Forever, By: "kim" + store.ForAll} }, 0, KeepPaused},
		"expired pause":      {func(f *facts) { f.state.Pause = store.Pause{From: 1, Until: now - 1, By: "kim"} }, hour, ""},
		"open request":       {func(f *facts) { f.namespace.Requests = []control.Request{{Job: "j", Expires: now + 1}} }, 0, KeepRequested},
		"expired request":    {func(f *facts) { f.namespace.Requests = []control.Request{{Job: "j", Expires: now}} }, hour, ""},
		"slot in the future": {func(f *facts) { f.state.Newest = now + hour }, 0, KeepRecentSlot},
	} {
		f := facts{storedJob: storedJob{
			name:   "j",
			state:  store.JobState{Granted: true, Newest: forgottenAt - 1, Last: store.Attempt{StartedAt: forgottenAt}},
			record: control.Job{ForgottenAt: forgottenAt, Definition: &control.Definition{MaxLate: time.Minute}},
		}}
		c.change(&f)

		before, keep := evaluatePrune(&f.storedJob, &f.namespace, time.Hour, now)
		if keep != c.keep {
			t.Errorf("%s: keep = %q, want %q", name, keep, c.keep)
		}
		if keep == "" && now-before != c.age {
			t.Errorf("%s: age = %d, want %d", name, now-before, c.age)
		}
	}
}

func TestPruneRequestsStayWithinTheSizeLimit(t *testing.T) {
	jobs := make([]store.PruneJob, 60)
	for i := range jobs {
		jobs[i].Record.Value = strings.Repeat("1", store.MaxControlValue)
	}

	// 51 values of the maximum size fit in store.MaxControlPut.
	if got := pruneRequests(1, jobs); len(got) != 2 || len(got[0].Jobs) != 51 || len(got[1].Jobs) != 9 {
		t.Errorf("got %d requests, want one of 51 jobs and one of 9", len(got))
	}
}
