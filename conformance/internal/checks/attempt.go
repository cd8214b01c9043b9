package checks

import (
	"fmt"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// attemptChecks tests the later attempts of a run: numbering, handover and MaxAttempts.
var attemptChecks = only(promise.Lease, []kit.Check{{
	ID:       "attempt/handed-over",
	Promises: []string{"R-FINISH-4"},
	Says: "a released run is unfinished and has no lease; another instance can claim it immediately; " +
		"the released attempt is recorded as interrupted and handed over",
	Causes: "a release leaves the lease to expire; a release ends the run; the record is deleted",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(r.Ask(r.Job("j"), 0, "a"))
		procs[0].Record(g, store.OutcomeReleased, "stopping")

		if a := wantAttempt(r, procs[1], g, store.StatusInterrupted, wasHandedOver); a.Error != "stopping" {
			r.Fatalf("error text of a released attempt: got %q, want \"stopping\"", a.Error)
		}
		wantRecalled(r, procs[1], "after a handover", g, recalled{open: false, counted: 0, newest: r.Slot(0)})
		procs[0].BeatLost(g.Beat(kit.Long), "after it was released")

		next := complete(procs[1], g.Next("b"))
		wantAttempt(r, procs[0], g, store.StatusInterrupted, wasHandedOver)
		wantAttempt(r, procs[0], next, store.StatusSuccess, notHandedOver)
	},
}, {
	ID:       "attempt/numbers",
	Promises: []string{"R-CLAIM-8"},
	Says: "attempts are numbered 1 to 13 across takeovers and handovers, " +
		"and each grant records the previous open attempt as interrupted at the time of the grant",
	Causes: "only counted attempts increment the number; attempt numbers are sorted as text, so that 9 follows 10; " +
		"the earlier attempt is overwritten or stays running",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "a"), maxAttempts(100))

		// Each of the first 12 attempts is released if its index is listed, and expires otherwise.
		var grants []kit.Grant
		released := map[int]bool{1: true, 3: true, 4: true, 7: true, 8: true, 9: true, 10: true, 11: true}
		for n := range 12 {
			req.Lease = r.Lease() / 4
			g := procs[n%2].Win(req)
			grants = append(grants, g)
			if released[n] {
				procs[n%2].Record(g, store.OutcomeReleased, "")
			} else {
				r.SleepUntil(g.OverBy())
			}
			req = g.Next(fmt.Sprintf("i%d", n))
		}

		last := procs[0].Win(req)
		procs[1].Record(last, store.OutcomeSuccess, "")

		for n, g := range grants {
			a := wantAttempt(r, procs[n%2], g, store.StatusInterrupted, released[n])
			next := last
			if n+1 < len(grants) {
				next = grants[n+1]
			}
			if !released[n] && !near(a.EndedAt, next.Now) {
				r.Fatalf("attempt %d must end when it is taken over: want end time %d, got %d", g.Attempt, next.Now, a.EndedAt)
			}
		}

		if h := procs[1].History(job); len(h) != len(grants)+1 {
			r.Fatalf("history of the run: got %d attempts, want %d", len(h), len(grants)+1)
		}
	},
}, {
	ID:       "attempt/exhausted",
	Promises: []string{"R-CLAIM-10"},
	Says: "runs with MaxAttempts 1, 2 and 3 crash that many times: " +
		"the next claim returns exhausted with that number and closes the run as interrupted, " +
		"and a further claim returns finished",
	Causes: "the maximum is off by one; exhausted does not close the run; a live attempt is reported as exhausted",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		r.Parallel(3, func(i int) {
			maximum := i + 1
			job := r.Job(fmt.Sprintf("max%d", maximum))
			g := crash(r, procs[0], with(r.Ask(job, 0, "a"), maxAttempts(maximum)), maximum)
			wantExhausted(r, procs[1], g, maximum)

			wantAttempt(r, procs[0], g, store.StatusInterrupted, notHandedOver)
			wantSlots(r, procs[0], job, "after the run was exhausted")
			wantFinished(r, procs[0], g.Next("c"), store.StatusInterrupted)
			procs[0].BeatLost(g.Beat(kit.Long), "after its run was exhausted")
		})
	},
}, {
	ID:       "attempt/release-not-counted",
	Promises: []string{"R-CLAIM-10", "R-FINISH-4"},
	Says: "a run with MaxAttempts 1 can still be claimed after five handovers; " +
		"its first crash exhausts it; a crash before a handover still counts afterwards",
	Causes: "handovers count as attempts; a handover resets the count",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "a"), maxAttempts(1))
		for n := range 5 {
			g := handOver(procs[n%2], req)
			req = g.Next(fmt.Sprintf("i%d", n))
		}

		g := crash(r, procs[0], req, 1)
		wantExhausted(r, procs[1], g, 1)

		// Two crashes exhaust a run with MaxAttempts 2, even with a handover between them.
		g = crash(r, procs[0], with(r.Ask(r.Job("crashed-before"), 0, "a"), maxAttempts(2)), 1)
		g = handOver(procs[1], g.Next("b"))
		g = crash(r, procs[1], g.Next("c"), 1)
		wantExhausted(r, procs[0], g, 2)
	},
}, {
	ID:       "attempt/first-maximum",
	Promises: []string{"R-CLAIM-10"},
	Says:     "the first claim of a run sets its MaxAttempts: a later claim can neither raise nor lower it",
	Causes:   "the MaxAttempts of the current claim is used",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := crash(r, procs[0], with(r.Ask(r.Job("widened"), 0, "a"), maxAttempts(1)), 1)
		procs[1].Refused(with(g.Next("b"), maxAttempts(100)), store.VerdictExhausted)

		g = crash(r, procs[0], with(r.Ask(r.Job("narrowed"), 0, "a"), maxAttempts(3)), 1)
		complete(procs[1], with(g.Next("b"), maxAttempts(1)))
	},
}})

// wantExhausted claims the attempt after g and fails unless the claim returns exhausted with the
// given number of counted attempts.
func wantExhausted(r *kit.Run, c *kit.Client, g kit.Grant, counted int) {
	if a := c.Refused(g.Next("next"), store.VerdictExhausted); a.Attempt != counted {
		r.Fatalf("the verdict exhausted must count crashed attempts but not handovers: got %d attempts, want %d",
			a.Attempt, counted)
	}
}
