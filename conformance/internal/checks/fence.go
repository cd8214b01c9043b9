package checks

import (
	"math"

	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// fenceChecks tests that tokens increase and that requests with a stale token change nothing.
var fenceChecks = only(promise.Lease, []kit.Check{{
	ID:       "fence/tokens-rise",
	Promises: []string{"R-TOKEN-1"},
	Says: "the tokens of a job increase with every grant: " +
		"across finishes, handovers, takeovers and slots, with the history trimmed to one run",
	Causes: "the counter is stored with the run or the history and is deleted with it; tokens are random",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		var last kit.Grant
		grants := 0
		win := func(c *kit.Client, req store.ClaimRequest) kit.Grant {
			g := c.Win(with(req, keeping(1), maxAttempts(100)))
			wantGreaterToken(r, last, g)
			last = g
			grants++
			return g
		}

		// Handovers, finishes and new slots.
		for slot := range 8 {
			procs[0].Record(win(procs[1], r.Ask(job, slot, "a")), store.OutcomeReleased, "")
			procs[1].Record(win(procs[0], last.Next("b")), store.OutcomeSuccess, "")
		}

		// Takeovers after expired leases.
		procs[0].Record(win(procs[1], r.Ask(job, 8, "a")), store.OutcomeReleased, "")
		for range 3 {
			g := win(procs[0], with(last.Next("c"), leaseOf(r.Lease()/4)))
			r.SleepUntil(g.OverBy())
		}

		// The newer slot closes the run whose lease expired.
		win(procs[0], r.Ask(job, 9, "d"))

		r.Figure(figure.RisingTokens, "%d", grants)
	},
}, {
	ID:       "fence/above-clock",
	Promises: []string{"R-TOKEN-2"},
	Says: "every token is at least the store's time in milliseconds at the grant, and at most a minute ahead of it, " +
		"for the first grant of a job and for later ones",
	Causes: "tokens are counted from 1, so they repeat after a restore from a backup; tokens are in microseconds or nanoseconds",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		job := r.Job("j")
		for slot := range 3 {
			g := c.Win(r.Ask(job, slot, "a"))
			if int64(g.Token) < g.Now {
				r.Fatalf("a token must be at least the store's time at the grant: got %d, want at least %d", g.Token, g.Now)
			}
			if want := kit.TokenAhead(g.ClaimAnswer); want != "" {
				r.Fatalf("got token %d at the store's time %d, want %s", g.Token, g.Now, want)
			}

			c.Record(g, store.OutcomeSuccess, "")
			r.Sleep(kit.Slack)
		}
	},
}, {
	ID:       "fence/wrong-token",
	Promises: []string{"R-TOKEN-3"},
	Says: "a heartbeat or finish with a token that was never granted for the run (one more, " +
		"one less, 0, the maximum, another job's) returns lost and changes nothing",
	Causes: "tokens are compared with <= or as text prefixes; " +
		"0 matches any token; the token is looked up without the job and slot",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		var refused refusals
		job := r.Job("j")
		g := procs[0].Win(with(r.Ask(job, 1, "a"), allow))
		other := procs[0].Win(r.Ask(r.Job("other"), 1, "a"))
		neighbour := procs[1].Win(with(r.Ask(job, 2, "a"), allow))
		before := procs[1].History(job)

		for _, t := range []store.Token{other.Token, neighbour.Token, g.Token - 1, g.Token + 1, 0, 1, g.Token / 10, g.Token * 10, math.MaxInt64} {
			if t == g.Token {
				continue // the other job's token may be the same number
			}

			beat := g.Beat(kit.Long * 2)
			end := g.End(store.OutcomeSuccess, "")
			beat.Token, end.Token = t, t
			refused.heartbeat(procs[1], beat, "whose token was never granted for the run")
			refused.finish(procs[0], end, "whose token was never granted for the run")
			end.Outcome = store.OutcomeReleased
			refused.finish(procs[0], end, "whose token was never granted for the run")
		}

		wantUntouched(r, procs[0], job, before, "a call with a wrong token")
		wantRunning(r, procs[1], g.Next("b"), g)
		procs[1].Renew(g, kit.Long)
		procs[1].Record(g, store.OutcomeSuccess, "")

		refused.report(r)
	},
}, {
	ID:       "fence/taken-over",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3", "R-FINISH-2"},
	Says: "after the takeover of a run whose lease had been renewed, the previous holder's heartbeat and finish return lost, " +
		"except that a finish as interrupted returns recorded; " +
		"the new holder's attempt, lease and finish are unaffected",
	Causes: "the final write is not fenced; the token of any earlier holder is accepted; " +
		"a renewal stores something that still identifies the previous holder",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		var refused refusals
		job := r.Job("j")
		req := with(r.Ask(job, 0, "a"), leaseOf(r.Lease()))
		a := procs[0].Renew(procs[0].Win(req), req.Lease)
		b := takeOver(r, procs[1], a, "b")

		before := procs[1].History(job)
		refused.heartbeat(procs[0], a.Beat(2*kit.Long), "after b took the run over")
		for _, outcome := range []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeReleased} {
			refused.finish(procs[0], a.End(outcome, "too late"), "after b took the run over")
		}
		wantInterruptionConfirmed(r, procs[0], a)
		wantUntouched(r, procs[1], job, before, "a call from the previous holder")
		wantRunning(r, procs[0], a.Next("c"), b)

		procs[1].Renew(b, kit.Long)
		procs[1].Record(b, store.OutcomeSuccess, "")
		refused.finish(procs[0], a.End(store.OutcomeFailed, "too late"), "after b finished the run")
		wantInterruptionConfirmed(r, procs[0], a)
		wantAttempt(r, procs[0], b, store.StatusSuccess, notHandedOver)

		refused.report(r)
	},
}, {
	ID:       "fence/dead-token",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3"},
	Says: "the token of an attempt that succeeded, failed, was interrupted or was handed over is stale: " +
		"a heartbeat does not reopen the attempt, and a finish does not replace its outcome",
	Causes: "a heartbeat checks the token but not whether the attempt is open; the last outcome wins",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		var refused refusals
		for _, outcome := range allOutcomes {
			job := r.Job(outcome.String())
			g := procs[0].Win(r.Ask(job, 0, "a"))
			procs[0].Record(g, outcome, "first outcome")
			before := procs[1].History(job)

			wantStaleToken := func(when string) {
				refused.heartbeat(procs[1], g.Beat(kit.Long), when)
				for _, other := range allOutcomes {
					if other != outcome {
						refused.finish(procs[1], g.End(other, "second outcome"), when)
					}
				}
			}

			wantStaleToken("after it was finished as " + outcome.String())
			wantUntouched(r, procs[0], job, before, "a call with a stale token")

			if outcome == store.OutcomeReleased {
				next := procs[0].Win(g.Next("b"))
				wantStaleToken("after it was handed over and granted again")
				procs[0].Record(next, store.OutcomeSuccess, "")
				wantStaleToken("after it was handed over and the run ended")
				continue
			}
			procs[1].Refused(g.Next("b"), store.VerdictFinished)
		}

		refused.report(r)
	},
}, {
	ID:       "fence/stale-heartbeat",
	Promises: []string{"R-TOKEN-3", "R-LEASE-2"},
	Says:     "heartbeats from a previous holder do not extend the new holder's lease, which expires on time",
	Causes:   "a heartbeat renews the run regardless of its holder",
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		var refused refusals
		a := procs[0].Win(with(r.Ask(r.Job("j"), 0, "a"), leaseOf(r.Lease())))
		r.SleepUntil(a.OverBy())

		b := procs[1].Win(a.Next("b"))
		refused.heartbeat(procs[0], a.Beat(kit.Long), "after b took the run over")
		r.SleepUntil(b.OverBy())

		procs[2].Win(b.Next("c"))
		refused.heartbeat(procs[0], a.Beat(kit.Long), "after c took the run over")
		refused.heartbeat(procs[1], b.Beat(kit.Long), "after c took the run over")

		refused.report(r)
	},
}})

// wantInterruptionConfirmed finishes an attempt that was taken over as interrupted, and fails the check
// unless the finish counts as a repeated one.
func wantInterruptionConfirmed(r *kit.Run, c *kit.Client, g kit.Grant) {
	if a := c.Finish(g.End(store.OutcomeInterrupted, "too late")); !a.Recorded {
		r.Blame("a finish is compared only with the current token, and not with the record of its own attempt")
		r.Fatalf("finish as interrupted of attempt %d, which the takeover has already recorded as interrupted: "+
			"want recorded, as for a repeated finish, got lost", g.Attempt)
	}
}

// refusals sends calls that must return lost, and counts them for the report.
type refusals struct{ count int }

func (f *refusals) heartbeat(c *kit.Client, req store.HeartbeatRequest, why string) {
	c.BeatLost(req, why)
	f.count++
}

func (f *refusals) finish(c *kit.Client, req store.FinishRequest, why string) {
	c.FinishLost(req, why)
	f.count++
}

func (f *refusals) report(r *kit.Run) { r.Figure(figure.RefusedCalls, "%d", f.count) }
