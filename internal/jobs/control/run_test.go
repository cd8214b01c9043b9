package control

import (
	"reflect"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestRunOf(t *testing.T) {
	attempt := func(number int, startedAt, expiredAt, endedAt int64) store.Attempt {
		return store.Attempt{Slot: 1, Attempt: number, StartedAt: startedAt, ExpiredAt: expiredAt, EndedAt: endedAt}
	}
	type history = []store.Attempt
	span := func(from, until int64) Span { return Span{From: from, Until: until} }
	olderRun := store.Attempt{Slot: -9, Attempt: 1, StartedAt: -8, EndedAt: -7}

	for name, c := range map[string]struct {
		history  history
		leaseEnd int64
		want     Run
	}{
		"finished":                   {history{attempt(1, 2, 0, 5), olderRun}, 9, Run{Span: span(2, 5)}},
		"held":                       {history{attempt(1, 2, 0, 0)}, 9, Run{Span: span(2, 9), Open: true}},
		"held, lease unknown":        {history{attempt(1, 2, 0, 0)}, 0, Run{Span: span(2, store.Forever), Open: true}},
		"ended late, by the state":   {history{attempt(1, 2, 0, 9)}, 5, Run{Span: span(2, 5)}},
		"ended late, by the history": {history{attempt(1, 2, 5, 9)}, 0, Run{Span: span(2, 5)}},
		"handed over":                {history{attempt(2, 6, 0, 9), attempt(1, 2, 0, 3)}, 0, Run{Span: span(6, 9), Earlier: Spans{span(2, 3)}}},
		"crashed":                    {history{attempt(2, 6, 0, 9), attempt(1, 2, 4, 6)}, 0, Run{Span: span(6, 9), Earlier: Spans{span(2, 4)}}},
		"first attempt not read":     {history{attempt(2, 6, 0, 9), olderRun}, 0, Run{Span: span(6, 9), Earlier: Spans{span(1, 6)}}},
		"outdated history":           {history{attempt(2, 6, 0, 9), attempt(1, 2, 0, 0)}, 0, Run{Span: span(6, 9), Earlier: Spans{span(1, 6)}}},
	} {
		if got := RunOf(c.history, c.leaseEnd); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestIsClosingAttempt(t *testing.T) {
	for text, want := range map[string]bool{
		"closed by kim":           true,
		"stopped by kim: too old": true,
		"stopped by kimberly":     false,
		"stopped by lee: kim":     false,
		"kim":                     false,
	} {
		if got := IsClosingAttempt(store.Attempt{Attempt: 2, ByHand: true, Instance: "kim", Error: text}); got != want {
			t.Errorf("IsClosingAttempt with the error %q = %t, want %t", text, got, want)
		}
	}
}

// A paused job is deployed with a new schedule, and its handed-over run is then closed.
func TestClosingAttemptDoesNotRestoreItsSchedule(t *testing.T) {
	d := &Definition{Schedule: "every 1h", Since: 50}
	closing := store.Attempt{Slot: 10, Attempt: 2, ByHand: true, Instance: "kim", Error: "closed by kim", StartedAt: 60, EndedAt: 60}
	state := &store.JobState{Granted: true, Newest: 10, Schedule: "every 2h", Last: closing}
	if since, ok := d.InEffectSince("every 1h", "", state); !ok || since != 50 {
		t.Errorf("InEffectSince = %d, %t; want 50, true", since, ok)
	}
}
