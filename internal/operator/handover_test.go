package operator_test

import (
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// A manual run does not preempt an older slot, whether that slot is within its jitter or awaiting a
// takeover.
func TestHandOver(t *testing.T) {
	slot := time.Date(2026, 1, 5, 10, 0, 0, 0, time.UTC)
	clock := coretest.NewClock(slot)
	s := coretest.NewStore(store.KindLease, coretest.WithClock(clock))

	claim := func(slot time.Time) store.ClaimAnswer {
		t.Helper()
		req := (&store.JobState{Schedule: "every 1m"}).ByHand("j", slot.UnixMilli(), 0, "a")
		req.ByHand = false
		a, err := s.Claim(t.Context(), req)
		if err != nil || a.Verdict != store.VerdictWon {
			t.Fatalf("Claim = %+v, %v; want a grant", a, err)
		}
		return a
	}

	end := func(slot time.Time, a store.ClaimAnswer, as store.Outcome) {
		t.Helper()
		f, err := s.Finish(t.Context(), store.FinishRequest{Job: "j", Slot: slot.UnixMilli(), Token: a.Token, Outcome: as})
		if err != nil || !f.Recorded {
			t.Fatalf("Finish = %+v, %v; want it recorded", f, err)
		}
	}

	// wantHandOver triggers a manual run. first is the slot that must go first, or nil if none must.
	wantHandOver := func(at time.Time, first *operator.OlderSlot) {
		t.Helper()
		clock.Set(at)
		jobs, err := store.Jobs(t.Context(), s, store.JobsRequest{Jobs: []string{"j"}})
		if err != nil {
			t.Fatal(err)
		}

		req := jobs.Jobs[0].ByHand("j", at.UnixMilli(), 0, "kim")
		a, err := operator.HandOver(t.Context(), s, req, overview.TriggerSchedule)
		if first == nil {
			if err != nil || a.Verdict != store.VerdictWon {
				t.Errorf("at %v: %+v, %v; want it handed over", at, a, err)
			}
			return
		}
		if older, ok := errors.AsType[*operator.OlderSlot](err); !ok || *older != *first {
			t.Errorf("at %v: %+v, %v; want slot %v to go first", at, a, err, store.Time(first.Slot))
		}
	}

	next := slot.Add(time.Minute)
	end(slot, claim(slot), store.OutcomeSuccess)

	// The next slot is due, and the instances may still be waiting out their jitter.
	wantHandOver(next.Add(time.Second), &operator.OlderSlot{Slot: next.UnixMilli(), Planned: true})

	// That slot has started and was released, so it awaits a takeover.
	won := claim(next)
	end(next, won, store.OutcomeReleased)
	wantHandOver(next.Add(2*time.Second), &operator.OlderSlot{Slot: next.UnixMilli(), Planned: false})

	// Another instance has taken the slot over and finished it.
	won, err := s.Claim(t.Context(), (&store.JobState{}).ByHand("j", next.UnixMilli(), 1, "b"))
	if err != nil {
		t.Fatal(err)
	}
	end(next, won, store.OutcomeSuccess)
	wantHandOver(next.Add(3*time.Second), nil)

	// End the manual run, so that it does not block the last case.
	waiting, err := s.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(waiting.Runs) != 1 {
		t.Fatalf("Unfinished = %+v, %v; want one run", waiting, err)
	}
	if ended, err := store.EndRun(t.Context(), s, waiting.Runs[0], "kim", "stopped"); err != nil || !ended {
		t.Fatalf("EndRun = %t, %v; want true", ended, err)
	}

	// A slot that is due during a pause is skipped, so it need not go first.
	if _, err := s.Pause(t.Context(), store.PauseRequest{Job: "j", Until: store.Forever, By: "kim"}); err != nil {
		t.Fatal(err)
	}
	wantHandOver(next.Add(time.Minute+time.Second), nil)
}

// A scheduled slot that was skipped for an overlap is no longer due. The overlapping run blocks a
// manual run only while it is in progress.
func TestHandOverAfterOverlap(t *testing.T) {
	slot := time.Date(2026, 1, 5, 10, 0, 0, 0, time.UTC)
	clock := coretest.NewClock(slot)
	s := coretest.NewStore(store.KindLease, coretest.WithClock(clock))
	wantHandOver := func(at time.Time, want store.Verdict) store.ClaimAnswer {
		t.Helper()
		clock.Set(at)
		a, err := operator.HandOver(t.Context(), s, (&store.JobState{}).ByHand("j", at.UnixMilli(), 0, "kim"), overview.TriggerSchedule)
		if err != nil || a.Verdict != want {
			t.Errorf("at %v: %+v, %v; want %v", at, a, err, want)
		}
		return a
	}

	held := (&store.JobState{Schedule: "every 1m", Lease: 2 * time.Minute}).ByHand("j", slot.UnixMilli(), 0, "a")
	a, err := s.Claim(t.Context(), held)
	if err != nil || a.Verdict != store.VerdictWon {
		t.Fatalf("Claim = %+v, %v; want a grant", a, err)
	}
	wantHandOver(slot.Add(70*time.Second), store.VerdictOverlap)

	end := store.FinishRequest{Job: "j", Slot: held.Slot, Token: a.Token, Outcome: store.OutcomeSuccess}
	if f, err := s.Finish(t.Context(), end); err != nil || !f.Recorded {
		t.Fatalf("Finish = %+v, %v; want it recorded", f, err)
	}
	wantHandOver(slot.Add(75*time.Second), store.VerdictWon)
}
