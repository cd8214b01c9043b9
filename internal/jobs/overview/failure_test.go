package overview

import (
	"maps"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func TestFailureAndRepeats(t *testing.T) {
	const ok, failed = store.StatusSuccess, store.StatusFailed
	run := func(slot int64, status store.Status) store.Attempt {
		return store.Attempt{Slot: slot, Attempt: 1, Status: status, Instance: "a"}
	}
	rerun := func(slot, of int64, status store.Status) store.Attempt {
		return store.Attempt{Slot: slot, Attempt: 1, Status: status, ByHand: true, Instance: "a" + control.AskedBy + "kim" + control.RerunSuffix(of)}
	}
	takeover := store.Attempt{Slot: 30, Attempt: 2, Status: ok, ByHand: true, Instance: "b"}
	manual := store.Attempt{Slot: 30, Attempt: 1, Status: ok, ByHand: true, Instance: "a" + control.AskedBy + "kim"}

	for name, c := range map[string]struct {
		attempts []store.Attempt // newest first
		failed   int64           // the slot because of which the job is failing, or 0
		repeats  map[int64]int64 // from a slot to the slot of its successful re-run
	}{
		"older slot repeated":        {[]store.Attempt{rerun(30, 10, ok), run(20, failed), run(10, failed)}, 20, map[int64]int64{10: 30}},
		"older slot after takeover":  {[]store.Attempt{takeover, rerun(30, 10, store.StatusInterrupted), run(20, failed)}, 20, map[int64]int64{10: 30}},
		"failed slot repeated":       {[]store.Attempt{rerun(30, 20, ok), run(20, failed)}, 0, map[int64]int64{20: 30}},
		"repeated, then older slot":  {[]store.Attempt{rerun(40, 10, ok), rerun(30, 20, ok), run(20, failed)}, 0, map[int64]int64{10: 40, 20: 30}},
		"second repeat fails":        {[]store.Attempt{rerun(40, 20, failed), rerun(30, 20, ok), run(20, failed)}, 20, nil},
		"repeat is running":          {[]store.Attempt{rerun(30, 20, store.StatusRunning), run(20, failed)}, 20, nil},
		"repeat of older slot fails": {[]store.Attempt{rerun(30, 10, failed), run(20, ok)}, 10, nil},
		"both fail":                  {[]store.Attempt{rerun(30, 10, failed), run(20, failed)}, 20, nil},
		"plain manual run":           {[]store.Attempt{manual, run(20, failed)}, 0, nil},
	} {
		last := c.attempts[0]
		j := &Job{JobState: store.JobState{Job: "j", Granted: true, Newest: last.Slot, Last: last, Unfinished: last.Status == store.StatusRunning}}
		var history []store.Attempt
		if j.DependsOnHistory() {
			history = c.attempts
		}

		var got int64
		if f := j.FindFailure(history); f != nil {
			got = f.For
		}
		if got != c.failed {
			t.Errorf("%s: failed slot = %d, want %d", name, got, c.failed)
		}
		if repeats := j.SuccessfulReruns(c.attempts); !maps.Equal(repeats, c.repeats) {
			t.Errorf("%s: SuccessfulReruns = %v, want %v", name, repeats, c.repeats)
		}
	}
}

func TestJSONHolderOmitsRepeatedSlot(t *testing.T) {
	const name = "a" + control.AskedBy + "kim: empty report"
	holder := name + control.RerunSuffix(1000)
	attempt := JSONOfAttempt("job", store.Attempt{Instance: holder})
	run := JSONOfUnfinished(store.UnfinishedRun{Holder: holder})
	if attempt.Instance != name || run.Holder != name {
		t.Errorf("instance = %q, holder = %q; want %q", attempt.Instance, run.Holder, name)
	}
}
