package rules

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

var byHand = func(q *store.ClaimRequest) { q.ByHand = true }

func TestPausedJob(t *testing.T) {
	paused := func(runs ...*Attempt) *jobAt {
		j := jobState(slot2, slot1, runs...)
		j.Pause = store.Pause{From: slot1, Until: slot3, By: "ann", Why: "moving house"}
		return j
	}
	begunByHand := func(a *Attempt) { a.ByHand = true }
	refused := store.ClaimAnswer{Verdict: store.VerdictOverlap, Paused: true, Slot: slot2, Holder: "paused by ann: moving house", Left: time.Minute}

	for _, test := range []struct {
		name  string
		state *jobAt
		req   *store.ClaimRequest
		want  store.ClaimAnswer
	}{
		{"a slot falls due", paused(), claimFor(slot2), refused},
		{"a takeover waits", paused(held(slot2, slot2)), claimFor(slot2, after(1)), refused},
		{"manual run", paused(), claimFor(slot2, byHand),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: store.Token(slot2), Left: 20 * time.Second}},
		{"that run crashed", paused(held(slot2, slot2, begunByHand)), claimFor(slot2, after(1)),
			store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 2, Token: store.Token(slot2), Left: 20 * time.Second}},
		{"manual run, and another run is held", paused(held(slot1, slot2+1)), claimFor(slot2, byHand),
			store.ClaimAnswer{Verdict: store.VerdictOverlap, Slot: slot1, Holder: "holder", Left: time.Millisecond}},
		{"other refusals take precedence over the pause", paused(), claimFor(slot1), store.ClaimAnswer{Verdict: store.VerdictFinished}},
	} {
		t.Run(test.name, func(t *testing.T) {
			before := test.state.Pause
			test.want.Fingerprint = "f0"
			test.want.Now = slot2
			if a, err := test.state.Claim(slot2, test.req, nil); err != nil || a != test.want {
				t.Errorf("\n got %+v, %v\nwant %+v", a, err, test.want)
			}
			if test.state.Pause != before {
				t.Errorf("the pause became %+v", test.state.Pause)
			}
			if a := test.state.Run(slot2); test.want.Verdict == store.VerdictWon && !a.ByHand {
				t.Errorf("%+v does not have ByHand set", a)
			}
		})
	}
}

func TestPauseDoesNotAffectRunningAttempts(t *testing.T) {
	a := held(slot1, slot2+1)
	j := jobState(slot2, slot1, a)
	j.SetPause(slot2, &store.PauseRequest{Until: store.Forever, By: "ann"})
	if !j.Heartbeat(slot2, &store.HeartbeatRequest{Slot: slot1, Token: heldToken, Lease: time.Minute}).Renewed {
		t.Error("the heartbeat was refused during the pause")
	}
	if !j.Finish(slot2, &store.FinishRequest{Slot: slot1, Token: heldToken, Outcome: store.OutcomeSuccess}, a).Recorded {
		t.Error("the finish was not recorded during the pause")
	}
}

func TestSetPause(t *testing.T) {
	day := int64(24 * time.Hour / time.Millisecond)
	ann := func(until int64) *store.PauseRequest { return &store.PauseRequest{Until: until, By: "ann", Why: "a"} }
	bob := func(until int64) *store.PauseRequest { return &store.PauseRequest{Until: until, By: "bob"} }
	for _, test := range []struct {
		name    string
		before  *store.PauseRequest // at 1000
		req     *store.PauseRequest // at 2000
		want    store.Pause
		changed bool
	}{
		{"for a while", nil, ann(3000), store.Pause{From: 2000, Until: 3000, By: "ann", Why: "a"}, true},
		{"indefinitely", nil, ann(store.Forever), store.Pause{From: 2000, Until: store.Forever, By: "ann", Why: "a"}, true},
		{"longer, by another", ann(3000), bob(day), store.Pause{From: 1000, Until: day, By: "bob"}, true},
		{"the same again", ann(3000), ann(3000), store.Pause{From: 1000, Until: 3000, By: "ann", Why: "a"}, false},
		{"ended", ann(3000), bob(0), store.Pause{From: 1000, Until: 2000, Why: "paused by ann: a; ended by bob"}, true},
		{"ended, though it was over", ann(1500), bob(0), store.Pause{From: 1000, Until: 1500, By: "ann", Why: "a"}, false},
		{"ended, though there was none", nil, bob(0), store.Pause{}, false},
		{"after an expired pause", ann(1500), bob(day), store.Pause{From: 2000, Until: day, By: "bob"}, true},
	} {
		var j Job
		if test.before != nil {
			j.SetPause(1000, test.before)
		}
		j.Changes = Changes{}

		a := j.SetPause(2000, test.req)
		if a.Pause != test.want {
			t.Errorf("%s: returned pause = %+v, want %+v", test.name, a.Pause, test.want)
		}
		if j.Pause != test.want {
			t.Errorf("%s: stored pause = %+v, want %+v", test.name, j.Pause, test.want)
		}
		if j.Paused != test.changed {
			t.Errorf("%s: changed = %t, want %t", test.name, j.Paused, test.changed)
		}
		if a.Now != 2000 {
			t.Errorf("%s: Now = %d, want 2000", test.name, a.Now)
		}
	}
}

func TestState(t *testing.T) {
	last := held(slot2, slot2+30_000, func(a *Attempt) { a.Schedule = "every 1m" })
	j := jobState(slot2, slot2, last)
	want := store.JobState{
		Granted: true, Newest: slot2, Unfinished: true, Last: last.Entry, End: slot2 + 30_000, Schedule: "every 1m",
		Lease: 30 * time.Second, Overlap: store.OverlapSkip, MaxAttempts: 3, Fingerprint: "f0", HistorySize: 100,
	}
	if got := j.State(last, slot2); got != want {
		t.Errorf("\n got %+v\nwant %+v", got, want)
	}

	j.Finish(slot2+5000, &store.FinishRequest{Slot: slot2, Token: heldToken, Outcome: store.OutcomeSuccess}, last)
	got := j.State(last, slot2)
	if got.Unfinished || got.Last.Status != store.StatusSuccess {
		t.Errorf("Unfinished = %t, Last.Status = %v; want a run that has succeeded", got.Unfinished, got.Last.Status)
	}
	if got.End != slot2+5000 {
		t.Errorf("End = %d, want the time of the finish, %d", got.End, slot2+5000)
	}

	if got := (&Job{}).State(nil, slot2); got != (store.JobState{}) {
		t.Errorf("state of an unknown job: %+v", got)
	}
}

// End returns the expiry of an expired lease, regardless of when the run was closed.
func TestAttemptEnd(t *testing.T) {
	for name, test := range map[string]struct {
		a    *Attempt
		want int64
	}{
		"held":       {held(slot1, 500), 500},
		"given back": {held(slot1, 500, released, func(a *Attempt) { a.EndedAt = 400 }), 400},
		"closed": {held(slot1, 500, func(a *Attempt) {
			a.Status = store.StatusInterrupted
			a.EndedAt = 900
			a.Unfinished = false
		}), 500},
	} {
		if got := test.a.End(); got != test.want {
			t.Errorf("%s: %d; want %d", name, got, test.want)
		}
	}
}
