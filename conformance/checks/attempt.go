package checks

import (
	"fmt"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// attemptChecks: the attempts of a run after the first: numbers, hand-over, the maximum.
var attemptChecks = only(promise.Lease, []kit.Check{{
	ID:       "attempt/handed-over",
	Promises: []string{"R-FINISH-4"},
	Says:     "a released run is unfinished without a lease; another instance is granted it at once; the attempt reads interrupted and handed over",
	Causes:   "release leaves the lease to run out; release ends the run; the record is deleted",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(r.Ask(r.Job("j"), 0, "a"))
		p[0].Record(g, store.OutcomeReleased, "stopping")
		if a := wantAttempt(r, p[1], g, store.StatusInterrupted, true); a.Error != "stopping" {
			r.Fatalf("the error text of a released attempt reads %q; want \"stopping\"", a.Error)
		}
		wantRecalled(r, p[1], "after a hand-over", g, false, 0, r.Slot(0))
		p[0].BeatLost(g.Beat(kit.Long), "after it was released")
		next := complete(p[1], g.Next("b"))
		wantAttempt(r, p[0], g, store.StatusInterrupted, true)
		wantAttempt(r, p[0], next, store.StatusSuccess, false)
	},
}, {
	ID:       "attempt/numbers",
	Promises: []string{"R-CLAIM-8"},
	Says:     "attempts are numbered 1, 2, 3… to 13 over takeovers and hand-overs, and each grant records the open attempt before it as interrupted, at the time of the grant",
	Causes:   "the number rises with the attempts that count only; the last attempt is looked for in the order of text, where 9 comes after 10; the earlier attempt is overwritten or stays running",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		ask := with(r.Ask(job, 0, "a"), maxAttempts(100))
		var grants []kit.Grant
		released := map[int]bool{1: true, 3: true, 4: true, 7: true, 8: true, 9: true, 10: true, 11: true}
		for n := range 12 {
			ask.Lease = r.Lease() / 4
			g := p[n%2].Win(ask)
			grants = append(grants, g)
			if released[n] {
				p[n%2].Record(g, store.OutcomeReleased, "")
			} else {
				r.SleepUntil(g.OverBy())
			}
			ask = g.Next(fmt.Sprintf("i%d", n))
		}
		last := p[0].Win(ask)
		p[1].Record(last, store.OutcomeSuccess, "")
		for n, g := range grants {
			a := wantAttempt(r, p[n%2], g, store.StatusInterrupted, released[n])
			next := append(grants, last)[n+1]
			if !released[n] && !near(a.EndedAt, next.Now) {
				r.Fatalf("attempt %d was taken over at %d; its end reads %d", g.Attempt, next.Now, a.EndedAt)
			}
		}
		if h := p[1].History(job); len(h) != len(grants)+1 {
			r.Fatalf("the history has %d attempts of a run that had %d", len(h), len(grants)+1)
		}
	},
}, {
	ID:       "attempt/exhausted",
	Promises: []string{"R-CLAIM-10"},
	Says:     "runs with a maximum of 1, 2 and 3 crash that often: the next claim is answered exhausted with that number, closes the run as interrupted, and the one after it is finished",
	Causes:   "the maximum is off by one; exhausted does not close the run; a live attempt is called exhausted",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		r.Parallel(3, func(i int) {
			maximum := i + 1
			job := r.Job(fmt.Sprintf("max%d", maximum))
			g := crash(r, p[0], with(r.Ask(job, 0, "a"), maxAttempts(maximum)), maximum)
			wantExhausted(r, p[1], g, maximum)
			wantAttempt(r, p[0], g, store.StatusInterrupted, false)
			wantSlots(r, p[0], job, "after the run was exhausted")
			wantFinished(r, p[0], g.Next("c"), store.StatusInterrupted)
			p[0].BeatLost(g.Beat(kit.Long), "after its run was exhausted")
		})
	},
}, {
	ID:       "attempt/release-not-counted",
	Promises: []string{"R-CLAIM-10", "R-FINISH-4"},
	Says:     "a run with a maximum of 1 is handed over five times and goes on; the first attempt that crashes exhausts it; a crash before a hand-over still counts after it",
	Causes:   "hand-overs count as attempts; a hand-over sets the count back",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		ask := with(r.Ask(r.Job("j"), 0, "a"), maxAttempts(1))
		for n := range 5 {
			g := handOver(p[n%2], ask)
			ask = g.Next(fmt.Sprintf("i%d", n))
		}
		g := crash(r, p[0], ask, 1)
		wantExhausted(r, p[1], g, 1)

		g = crash(r, p[0], with(r.Ask(r.Job("crashed-before"), 0, "a"), maxAttempts(2)), 1)
		g = handOver(p[1], g.Next("b"))
		g = crash(r, p[1], g.Next("c"), 1)
		wantExhausted(r, p[0], g, 2)
	},
}, {
	ID:       "attempt/first-maximum",
	Promises: []string{"R-CLAIM-10"},
	Says:     "the maximum of a run is that of its first claim: a later claim can neither widen nor narrow it",
	Causes:   "the asker's maximum is used",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := crash(r, p[0], with(r.Ask(r.Job("widened"), 0, "a"), maxAttempts(1)), 1)
		p[1].Refused(with(g.Next("b"), maxAttempts(100)), store.VerdictExhausted)
		g = crash(r, p[0], with(r.Ask(r.Job("narrowed"), 0, "a"), maxAttempts(3)), 1)
		complete(p[1], with(g.Next("b"), maxAttempts(1)))
	},
}})

// wantExhausted claims the attempt after g, of a run that has used so many that count.
func wantExhausted(r *kit.Run, c *kit.Client, g kit.Grant, counted int) {
	if a := c.Refused(g.Next("next"), store.VerdictExhausted); a.Attempt != counted {
		r.Fatalf("exhausted after %d attempts; %d crashed, and those that were handed over do not count", a.Attempt, counted)
	}
}
