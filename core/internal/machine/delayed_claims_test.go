package machine

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/internal/monotonic"
	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// hangingStore answers a script's calls for one job with the real claim rules. While hangs is set,
// reads work, but claims get no response and are kept for later delivery.
type hangingStore struct {
	*script
	job     rules.Job
	hangs   bool
	delayed []store.ClaimRequest // one copy of each claim id
	started []string
}

// runUntil advances the script to the given time of day in steps of 250 ms.
func (h *hangingStore) runUntil(t *testing.T, clock string) {
	end, err := h.parseTime(clock)
	for err == nil && h.Millis() < end {
		err = h.wait(250 * time.Millisecond)

		// Respond to the open calls until the responses cause no new ones. Calls that hang stay open.
		for len(h.open) > 0 {
			calls := h.open
			h.open = nil
			calls = slices.DeleteFunc(calls, h.respond)
			h.turn()
			idle := len(h.open) == 0
			h.open = append(calls, h.open...)
			if idle {
				break
			}
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

// respond reports whether the call has returned.
func (h *hangingStore) respond(c *openCall) bool {
	switch c.Kind {
	case DoClaim:
		q := h.m.ClaimRequest(c.Claim)
		c.left = c.left || h.hangs // a claim that has begun to hang is left open until its timeout
		if !c.left {
			ans, err := h.job.Claim(h.Millis(), &q, nil)
			h.m.ClaimAnswered(h.Instant, c.Claim, ans, err)
			break
		}

		if h.hangs && !slices.ContainsFunc(h.delayed, func(d store.ClaimRequest) bool { return d.ID == q.ID }) {
			h.delayed = append(h.delayed, q)
		}
		if h.Since(c.Claim.sent) < c.Timeout {
			return false
		}
		h.m.ClaimAnswered(h.Instant, c.Claim, store.ClaimAnswer{}, failures["unknown"])
	case DoStart:
		h.started = append(h.started, fmt.Sprint(h.slot(c.Attempt.slot), " attempt ", c.Attempt.number))
		h.m.HandlerReturned(h.Instant, c.Attempt, nil)
	case DoFinish:
		q := h.m.FinishRequest(c.Attempt)
		h.m.FinishAnswered(h.Instant, c.Attempt, h.job.Finish(h.Millis(), &q, h.job.Run(q.Slot)), nil)
	case DoHistory:
		h.m.HistoryAnswered(h.Instant, c.History, store.HistoryAnswer{Now: h.Millis()}, nil)
	case DoRecall:
		ans := store.UnfinishedAnswer{Now: h.Millis()}
		for _, a := range h.job.Runs {
			u := h.job.Recall(a, h.Millis())
			u.Job = "a"
			ans.Runs = append(ans.Runs, u)
		}
		h.m.RecallAnswered(h.Instant, ans, nil)
	}
	return true
}

// hangClaims starts a job with the given settings, and lets its claims hang from 12:00 until the
// given time.
func hangClaims(t *testing.T, settings, until string) *hangingStore {
	h := &hangingStore{script: &script{Instant: Instant{Mono: monotonic.Time(time.Hour)}, kind: store.KindLease, seed: 1}}
	for _, line := range []string{"job a jitter=0s " + settings, "start 2026-01-01T11:59:50"} {
		if err := h.do(line, nil); err != nil {
			t.Fatal(err)
		}
	}

	h.runUntil(t, "11:59:59")
	h.hangs = true
	h.started = nil
	h.runUntil(t, until)
	h.hangs = false
	return h
}

// permutations returns every order of the numbers 0 to n-1.
func permutations(n int) [][]int {
	if n == 0 {
		return [][]int{nil}
	}

	var all [][]int
	for _, p := range permutations(n - 1) {
		for i := range n {
			all = append(all, slices.Insert(slices.Clone(p), i, n-1))
		}
	}
	return all
}

// TestDueSlotRunsAfterDelayedClaims lets every claim hang from 12:00 until just after 12:02, and
// then delivers the claims in every order. Only the slot of 12:02 may run.
func TestDueSlotRunsAfterDelayedClaims(t *testing.T) {
	for _, settings := range []string{"every=2m", "every=2m lease=10m", "every=2m maxlate=5m catchup=off", "every=1m", "every=1m maxlate=5m"} {
		for _, until := range []string{"12:02:01", "12:02:05", "12:02:15", "12:02:30", "12:02:45"} {
			t.Run(settings+" until "+until, func(t *testing.T) {
				for _, order := range permutations(len(hangClaims(t, settings, until).delayed)) {
					h := hangClaims(t, settings, until)
					for _, i := range order {
						if _, err := h.job.Claim(h.Millis(), &h.delayed[i], nil); err != nil {
							t.Fatal(err)
						}
					}

					h.runUntil(t, "12:02:59")
					if want := []string{"12:02:00 attempt 1"}; !slices.Equal(h.started, want) {
						t.Fatalf("order %v: started %q, want %q", order, h.started, want)
					}
				}
			})
		}
	}
}

// TestDueSlotWaitsForOrphanedGrant delivers a claim whose id the instance has dropped. The slot
// that is due must run when the lease of that grant expires.
func TestDueSlotWaitsForOrphanedGrant(t *testing.T) {
	h := hangClaims(t, "every=2m", "12:02:05")
	orphan := h.delayed[0] // the slot of 12:00, as a catch-up
	orphan.Reason = store.ReasonCatchUp
	orphan.MaxLate = jobspec.DefaultCatchUp
	orphan.ID = store.ClaimID{1}
	h.m.endRun(h.m.jobs["a"].stateOf(orphan.Slot))

	if ans, err := h.job.Claim(h.Millis(), &orphan, nil); err != nil || ans.Verdict != store.VerdictWon {
		t.Fatalf("the delayed claim got %v, %v; want a grant", ans.Verdict, err)
	}

	h.runUntil(t, "12:02:59")
	if want := []string{"12:02:00 attempt 1"}; !slices.Equal(h.started, want) {
		t.Errorf("started %q, want %q", h.started, want)
	}
}
