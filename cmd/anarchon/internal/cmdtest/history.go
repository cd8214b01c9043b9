package cmdtest

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// At parses a day and time in March 2027: "2 03:00" is March 2.
func At(t *testing.T, s string) int64 {
	t.Helper()
	when, err := time.Parse("2006-01-2 15:04", "2027-03-"+s)
	if err != nil {
		t.Fatal(err)
	}
	return when.UnixMilli()
}

// History is an in-memory store whose events happen at chosen times.
type History struct {
	t     *testing.T
	Clock *coretest.Clock
	*coretest.Store
}

// Run claims a slot when it is due and finishes it after took. If took is 0, the run stays in
// progress.
func (h History) Run(job, schedule, slot string, took time.Duration, outcome store.Outcome) {
	h.t.Helper()
	due := store.Time(At(h.t, slot))
	h.Clock.Set(due)
	won, err := h.Claim(h.t.Context(), store.ClaimRequest{
		Job:         job,
		Slot:        due.UnixMilli(),
		ID:          store.NewClaimID(),
		Instance:    "a",
		Reason:      store.ReasonScheduled,
		Lease:       3 * time.Hour,
		MaxLate:     time.Minute,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
		HistorySize: 100,
		Schedule:    schedule,
	})
	if err != nil {
		h.t.Fatalf("Claim: %v", err)
	}
	if won.Verdict != store.VerdictWon {
		h.t.Fatalf("Claim = %+v, want the verdict %v", won, store.VerdictWon)
	}
	if took == 0 {
		return
	}

	h.Clock.Advance(took)
	var text string
	if outcome == store.OutcomeFailed {
		text = "no space left"
	}
	finish := store.FinishRequest{Job: job, Slot: due.UnixMilli(), Token: won.Token, Outcome: outcome, Error: text}
	if _, err := h.Finish(h.t.Context(), finish); err != nil {
		h.t.Fatal(err)
	}
}

// PauseJob pauses a job at the time from, in the name of kim.
func (h History) PauseJob(job, from string, until int64, why string) {
	h.t.Helper()
	h.Clock.Set(store.Time(At(h.t, from)))
	if _, err := h.Pause(h.t.Context(), store.PauseRequest{Job: job, Until: until, By: "kim", Why: why}); err != nil {
		h.t.Fatal(err)
	}
}

// NewHistory returns an empty store of the given kind, with a clock that the test sets.
func NewHistory(t *testing.T, kind store.Kind) History {
	clock := coretest.NewClock(time.Time{})
	return History{t: t, Clock: clock, Store: coretest.NewStore(kind, coretest.WithClock(clock))}
}

// FourVerbs hides the optional calls of a store, such as the jobs query.
type FourVerbs struct{ store.Store }
