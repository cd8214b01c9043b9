package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// lateChecks tests that MaxLate and MaxEarly bound first attempts on the store's clock.
var lateChecks = []kit.Check{{
	ID:       "late/bound",
	Promises: []string{"R-LATE-1"},
	Says: "slots around MaxLate plus 10 s in the past are claimed: " +
		"each is granted or refused as late exactly as the store's time in the response implies, with the correct lateness; " +
		"a refused slot is granted to a claim with a wider bound; " +
		"a backend without a clock may grant or refuse such a slot",
	Causes: "the tolerance of 10 s is omitted or added twice; the caller's clock is used; " +
		"times are rounded to seconds; a refused claim leaves a record",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		if r.Description().Clock == store.ClockNone {
			claimWithoutClock(r, c, -time.Minute, store.VerdictLate)
			return
		}

		for _, maxLate := range []time.Duration{0, 1500 * time.Millisecond, time.Minute} {
			bound := maxLate + store.LateTolerance
			for i, off := range offsets {
				if off <= -bound {
					continue // that slot lies in the future
				}

				req := r.Ask(r.Job(fmt.Sprintf("%v-%d", maxLate, i)), 0, "a")
				req.MaxLate = maxLate
				req.Slot = claimTime(r, c) - (bound + off).Milliseconds()

				beyond := func(now int64) time.Duration { return msSpan(now-req.Slot) - bound }
				wantBoundEnforced(r, c, req, store.VerdictLate, beyond, bound)
			}
		}
	},
}, {
	ID:       "late/early-bound",
	Promises: []string{"R-LATE-2"},
	Says: "slots around MaxEarly in the future are claimed: " +
		"each is granted or refused as early exactly as the store's time in the response implies, with the correct difference; " +
		"a refused slot is granted to a claim with a wider bound; " +
		"a backend without a clock may grant or refuse such a slot",
	Causes: "MaxLate is used for both bounds; a tolerance is added to MaxEarly; " +
		"an early claim updates the newest granted slot",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		if r.Description().Clock == store.ClockNone {
			claimWithoutClock(r, c, maxClaimOnlyLead, store.VerdictEarly)
			return
		}

		for _, maxEarly := range []time.Duration{0, 1500 * time.Millisecond, 10 * time.Second, time.Minute} {
			for i, off := range offsets {
				if off <= -maxEarly {
					continue // that slot lies in the past
				}
				if !r.Leases() && maxEarly+off > maxClaimOnlyLead {
					continue
				}

				req := r.Ask(r.Job(fmt.Sprintf("%v-%d", maxEarly, i)), 0, "a")
				req.MaxEarly = maxEarly
				req.MaxLate = time.Hour
				req.Slot = claimTime(r, c) + (maxEarly + off).Milliseconds()

				beyond := func(now int64) time.Duration { return msSpan(req.Slot-now) - maxEarly }
				wantBoundEnforced(r, c, req, store.VerdictEarly, beyond, maxEarly)
			}
		}
	},
}, {
	ID:       "late/later-attempts",
	Promises: []string{"R-LATE-3"},
	Says: "a run that has started is never late or early, however narrow the claim's bounds: " +
		"a claim returns running while the run is held, is granted after a handover or an expired lease, " +
		"and returns finished after the run ended",
	Causes:  "lateness is checked before the run is looked up",
	Applies: promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		now := storeNow(r, procs[0])
		twoHours := 2 * time.Hour.Milliseconds()
		for name, slot := range map[string]int64{"past": now - twoHours, "future": now + twoHours} {
			g := procs[0].Win(with(r.Ask(r.Job(name), 0, "a"), at(slot)))
			procs[1].Refused(with(g.Next("b"), punctual), store.VerdictRunning)

			procs[0].Record(g, store.OutcomeReleased, "")
			g = procs[1].Win(with(g.Next("b"), punctual, leaseOf(r.Lease()/2)))
			r.SleepUntil(g.OverBy())
			g = complete(procs[0], with(g.Next("b"), punctual))
			procs[1].Refused(with(g.Next("b"), punctual), store.VerdictFinished)
		}
	},
}, {
	ID:       "late/no-record",
	Promises: []string{"R-LATE-1", "R-LATE-2"},
	Says:     "a late or early claim writes nothing: no history, no unfinished run and no newest slot",
	Causes:   "the job's state is written before the verdict is decided",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		now := storeNow(r, procs[0])
		job := r.Job("j")

		hour := time.Hour.Milliseconds()
		procs[0].Refused(with(r.Ask(job, 0, "a"), at(now-hour), punctual), store.VerdictLate)
		procs[0].Refused(with(r.Ask(job, 0, "a"), at(now+hour), punctual), store.VerdictEarly)
		wantUntouched(r, procs[1], job, nil, "a claim that was late or early")
		wantSlots(r, procs[1], job, "after claims that were late and early")

		// If the early slot had become the newest granted slot, this claim would be superseded.
		procs[1].Win(r.Ask(job, 0, "a"))
	},
}}

// offsets are the distances from a bound at which slots are claimed. Close to the bound, the
// expected verdict is derived from the store's time in the response.
var offsets = []time.Duration{
	-time.Hour, -5 * time.Second, -time.Second, -20 * time.Millisecond, -2 * time.Millisecond, 0,
	2 * time.Millisecond, 20 * time.Millisecond, time.Second, 5 * time.Second, time.Hour,
}

// maxClaimOnlyLead is how far in the future a slot may be that a claim-only backend must grant. A
// backend that grants slots only in order may refuse slots beyond a limit of its own.
const maxClaimOnlyLead = 15 * time.Second

// claimWithoutClock claims a slot at the given offset from the local time, which exceeds the claim's
// bounds. A backend that declares no clock may still refuse the slot by the clock of its own machine.
func claimWithoutClock(r *kit.Run, c *kit.Client, offset time.Duration, refused store.Verdict) {
	req := with(r.Ask(r.Job("j"), 0, "a"), at(time.Now().Add(offset).UnixMilli()), punctual)
	if c.Refused(req, store.VerdictWon, refused).Verdict == refused {
		r.Advise("the plugin declares no clock, but refused a claim as %v; "+
			"if it reads the clock of its own machine, declare ClockStore and WriterClock",
			refused)
	}
}

// claimTime returns the store's current time. A backend without a history reports the time only in
// the responses to writes.
func claimTime(r *kit.Run, c *kit.Client) int64 {
	if r.Description().History {
		return storeNow(r, c)
	}
	return c.Win(freshClaim(r)).Now
}

// wantBoundEnforced sends req and fails unless the verdict is consistent with the store's time in
// the response. beyond returns how far the slot exceeds the bound at a given time.
func wantBoundEnforced(
	r *kit.Run, c *kit.Client, req store.ClaimRequest, refused store.Verdict,
	beyond func(now int64) time.Duration, bound time.Duration,
) {
	a := c.Refused(req, store.VerdictWon, refused)
	excess := beyond(a.Now)
	if (excess > 0) != (a.Verdict == refused) {
		r.Fatalf("a slot must be refused if and only if it exceeds the bound: "+
			"at the store's time in the response it is %v beyond the bound of %v (negative means within); got %v",
			excess, bound, a.Verdict)
	}

	if a.Verdict != refused {
		return
	}
	if a.By != bound+excess {
		r.Fatalf("the claim is %v: got By %v, want %v according to the store's time in the response", refused, a.By, bound+excess)
	}

	again := req
	again.MaxEarly = 24 * time.Hour
	again.MaxLate = 24 * time.Hour
	if a := c.Claim(again); a.Verdict != store.VerdictWon || a.Attempt != 1 {
		r.Fatalf("a claim that was refused as %v is retried with a wider bound: want won, attempt 1; got %v, attempt %d",
			refused, a.Verdict, a.Attempt)
	}
}
