package model

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// An instance of the first release may write to a store that newer instances also use. It must
// behave as it always did, and preserve the fields that it does not know.
func TestFirstRelease(t *testing.T) {
	now := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	s := New(Options{Now: func() time.Time { return now }})
	old := s.FirstRelease().Namespace("") // Namespace must keep the FirstRelease behaviour
	claim := func(s *Store, change func(*store.ClaimRequest)) store.ClaimAnswer {
		t.Helper()
		q := store.ClaimRequest{
			Job: "j", Slot: now.UnixMilli(), ID: store.NewClaimID(), Instance: "i", Reason: store.ReasonScheduled, Lease: time.Second,
			MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10, Schedule: "every 1m", ByHand: true,
		}
		if change != nil {
			change(&q)
		}
		a, err := s.Claim(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	state := func() store.JobState {
		t.Helper()
		a, err := s.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}})
		if err != nil || len(a.Jobs) != 1 {
			t.Fatalf("Jobs = %+v, %v; want one job", a, err)
		}
		return a.Jobs[0]
	}

	claim(s, nil)
	paused, err := s.Pause(t.Context(), store.PauseRequest{Job: "j", Until: store.Forever, By: "ann"})
	if err != nil {
		t.Fatal(err)
	}

	recalled, err := old.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(recalled.Runs) != 1 {
		t.Fatalf("Unfinished = %+v, %v; want one run", recalled, err)
	}
	if r := recalled.Runs[0]; r.End != 0 || r.ByHand {
		t.Errorf("End = %d, ByHand = %t; want the newer fields unset", r.End, r.ByHand)
	}
	if _, err := old.Jobs(t.Context(), store.JobsRequest{Limit: 1}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("Jobs: %v, want ErrUnsupported", err)
	}
	if _, err := old.Pause(t.Context(), store.PauseRequest{Job: "j", By: "ann"}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("Pause: %v, want ErrUnsupported", err)
	}

	now = now.Add(time.Minute)
	if a := claim(old, nil); a.Verdict != store.VerdictWon {
		t.Errorf("the first release did not ignore the pause: %+v", a)
	}
	if s := state(); s.Pause != paused.Pause || s.Schedule != "" || s.Last.ByHand {
		t.Errorf("after a grant by the first release: %+v; want the pause unchanged and no newer fields set", s)
	}

	// The clock jumps ahead for one grant by the current release, and is then corrected.
	now = now.Add(8 * time.Hour)
	claim(s, nil)
	now = now.Add(time.Minute - 8*time.Hour)
	if a := claim(old, nil); a.Verdict != store.VerdictSuperseded {
		t.Errorf("first release, after the clock was ahead: %+v, want superseded", a)
	}

	now = now.Add(time.Second)
	if a := claim(s, nil); a.Verdict != store.VerdictWon {
		t.Errorf("current release, after the clock was ahead: %+v, want won", a)
	}
}

// Instances of both releases claim and finish in turn while the clock jumps ahead and back and jobs
// are paused. No attempt may be granted twice, and tokens must increase.
func TestMixedReleases(t *testing.T) {
	grants, older := 0, 0
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 3))
		now := int64(100 * 3600 * second)
		s := New(Options{Now: func() time.Time { return time.UnixMilli(now) }})
		views := []*Store{s, s.FirstRelease()}

		type attempt struct {
			slot   int64
			number int
		}
		granted := map[attempt]bool{}
		newest := int64(0)
		last := store.Token(0)

		for range 150 {
			now += r.Int64N(40) * second
			switch r.IntN(25) {
			case 0: // the clock jumps ahead
				now += r.Int64N(10*3600) * second
			case 1: // the clock jumps back
				now -= r.Int64N(10*3600) * second
			case 2: // the job is paused
				if _, err := s.Pause(t.Context(), store.PauseRequest{Job: "j", Until: now + r.Int64N(200)*second, By: "ann"}); err != nil {
					t.Fatal(err)
				}
			}

			// Either release claims the current slot, or the next attempt of an unfinished run.
			view := views[r.IntN(2)]
			slot := now / gap * gap
			after := 0
			open, err := view.Unfinished(t.Context(), store.UnfinishedRequest{})
			if err != nil {
				t.Fatal(err)
			}
			if n := len(open.Runs); n > 0 && r.IntN(2) == 0 {
				u := open.Runs[r.IntN(n)]
				slot, after = u.Slot, u.Attempt
			}

			a, err := view.Claim(t.Context(), store.ClaimRequest{
				Job: "j", Slot: slot, ID: store.NewClaimID(), After: after, Instance: "i", Reason: store.ReasonScheduled, Lease: 15 * time.Second,
				MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1 + r.IntN(3),
			})
			if err != nil {
				t.Fatal(err)
			}
			if a.Verdict != store.VerdictWon {
				continue
			}

			key := attempt{slot, a.Attempt}
			if granted[key] {
				t.Fatalf("seed %d: slot %d, attempt %d is granted twice", seed, slot, a.Attempt)
			}
			if a.Token <= last {
				t.Fatalf("seed %d: slot %d, attempt %d: token = %d, want more than %d", seed, slot, a.Attempt, a.Token, last)
			}
			granted[key] = true
			last = a.Token

			grants++
			if slot < newest {
				older++
			}
			newest = max(newest, slot)

			if r.IntN(3) > 0 {
				f, err := views[r.IntN(2)].Finish(t.Context(), store.FinishRequest{Job: "j", Slot: slot, Token: a.Token, Outcome: store.Outcome(1 + r.IntN(4))})
				if err != nil || !f.Recorded {
					t.Fatalf("seed %d: the finish of an open attempt: %+v, %v", seed, f, err)
				}
			}
		}
	}

	if grants < 4000 || older < 400 {
		t.Errorf("only %d grants, %d of them after a grant of a newer slot", grants, older)
	}
}
