package model

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Runs are claimed and finished while the clock jumps ahead and back and jobs are paused.
// No attempt may be granted twice, and tokens must increase.
func TestClockJumps(t *testing.T) {
	grants, older := 0, 0
	for seed := range uint64(400) {
		r := rand.New(rand.NewPCG(seed, 3))
		now := int64(100 * 3600 * second)
		s := New(Options{Now: func() time.Time { return time.UnixMilli(now) }})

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

			// Claim the current slot, or the next attempt of an unfinished run.
			slot := now / gap * gap
			after := 0
			open, err := s.Unfinished(t.Context(), store.UnfinishedRequest{})
			if err != nil {
				t.Fatal(err)
			}
			if n := len(open.Runs); n > 0 && r.IntN(2) == 0 {
				u := open.Runs[r.IntN(n)]
				slot, after = u.Slot, u.Attempt
			}

			a, err := s.Claim(t.Context(), store.ClaimRequest{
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
				f, err := s.Finish(t.Context(), store.FinishRequest{Job: "j", Slot: slot, Token: a.Token, Outcome: store.Outcome(1 + r.IntN(4))})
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
