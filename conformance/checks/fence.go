package checks

import (
	"math"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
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
		p := r.Open(2)
		job := r.Job("j")
		var last kit.Grant
		win := func(c *kit.Client, req store.ClaimRequest) kit.Grant {
			g := c.Win(with(req, keeping(1), maxAttempts(100)))
			wantGreaterToken(r, last, g)
			last = g
			return g
		}

		for slot := range 8 {
			p[0].Record(win(p[1], r.Ask(job, slot, "a")), store.OutcomeReleased, "")
			p[1].Record(win(p[0], last.Next("b")), store.OutcomeSuccess, "")
		}

		p[0].Record(win(p[1], r.Ask(job, 8, "a")), store.OutcomeReleased, "")
		for range 3 {
			g := win(p[0], with(last.Next("c"), leaseOf(r.Lease()/4)))
			r.SleepUntil(g.OverBy())
		}

		// The newer slot closes the run whose lease expired.
		win(p[0], r.Ask(job, 9, "d"))
	},
}, {
	ID:       "fence/above-clock",
	Promises: []string{"R-TOKEN-2"},
	Says:     "every token is at least the store's time in milliseconds at the grant, for the first grant of a job and for later ones",
	Causes:   "tokens are counted from 1, so they repeat after a restore from a backup",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		job := r.Job("j")
		for slot := range 3 {
			g := c.Win(r.Ask(job, slot, "a"))
			if int64(g.Token) < g.Now {
				r.Fatalf("a token must be at least the store's time at the grant: got %d, want at least %d", g.Token, g.Now)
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
		p := r.Open(2)
		job := r.Job("j")
		g := p[0].Win(with(r.Ask(job, 1, "a"), allow))
		other := p[0].Win(r.Ask(r.Job("other"), 1, "a"))
		neighbour := p[1].Win(with(r.Ask(job, 2, "a"), allow))
		before := p[1].History(job)

		for _, t := range []store.Token{other.Token, neighbour.Token, g.Token - 1, g.Token + 1, 0, 1, g.Token / 10, g.Token * 10, math.MaxInt64} {
			if t == g.Token {
				continue // the other job's token may be the same number
			}

			beat := g.Beat(kit.Long * 2)
			end := g.End(store.OutcomeSuccess, "")
			beat.Token, end.Token = t, t
			p[1].BeatLost(beat, "whose token was never granted for the run")
			p[0].FinishLost(end, "whose token was never granted for the run")
			end.Outcome = store.OutcomeReleased
			p[0].FinishLost(end, "whose token was never granted for the run")
		}

		wantUntouched(r, p[0], job, before, "a call with a wrong token")
		wantRunning(r, p[1], g.Next("b"), g)
		p[1].Renew(g, kit.Long)
		p[1].Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "fence/taken-over",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3"},
	Says: "after the takeover of a run whose lease had been renewed, the previous holder's heartbeat and finish return lost; " +
		"the new holder's attempt, lease and finish are unaffected",
	Causes: "the final write is not fenced; the token of any earlier holder is accepted; " +
		"a renewal stores something that still identifies the previous holder",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "a"), leaseOf(r.Lease()))
		a := p[0].Renew(p[0].Win(req), req.Lease)
		b := takeOver(r, p[1], a, "b")

		before := p[1].History(job)
		p[0].BeatLost(a.Beat(2*kit.Long), "after b took the run over")
		for _, o := range []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeReleased} {
			p[0].FinishLost(a.End(o, "too late"), "after b took the run over")
		}
		wantUntouched(r, p[1], job, before, "a call from the previous holder")
		wantRunning(r, p[0], a.Next("c"), b)

		p[1].Renew(b, kit.Long)
		p[1].Record(b, store.OutcomeSuccess, "")
		p[0].FinishLost(a.End(store.OutcomeFailed, "too late"), "after b finished the run")
		wantAttempt(r, p[0], b, store.StatusSuccess, false)
	},
}, {
	ID:       "fence/dead-token",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3"},
	Says: "the token of an attempt that succeeded, failed, was interrupted or was handed over is stale: " +
		"a heartbeat does not reopen the attempt, and a finish does not replace its outcome",
	Causes: "a heartbeat checks the token but not whether the attempt is open; the last outcome wins",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for _, o := range allOutcomes {
			job := r.Job(o.String())
			g := p[0].Win(r.Ask(job, 0, "a"))
			p[0].Record(g, o, "first outcome")
			before := p[1].History(job)

			dead := func(when string) {
				p[1].BeatLost(g.Beat(kit.Long), when)
				for _, other := range allOutcomes {
					if other != o {
						p[1].FinishLost(g.End(other, "second outcome"), when)
					}
				}
			}

			dead("after it was finished as " + o.String())
			wantUntouched(r, p[0], job, before, "a call with a stale token")

			if o == store.OutcomeReleased {
				next := p[0].Win(g.Next("b"))
				dead("after it was handed over and granted again")
				p[0].Record(next, store.OutcomeSuccess, "")
				dead("after it was handed over and the run ended")
				continue
			}
			p[1].Refused(g.Next("b"), store.VerdictFinished)
		}
	},
}, {
	ID:       "fence/stale-heartbeat",
	Promises: []string{"R-TOKEN-3", "R-LEASE-2"},
	Says:     "heartbeats from a previous holder do not extend the new holder's lease, which expires on time",
	Causes:   "a heartbeat renews the run regardless of its holder",
	Do: func(r *kit.Run) {
		p := r.Open(3)
		a := p[0].Win(with(r.Ask(r.Job("j"), 0, "a"), leaseOf(r.Lease())))
		r.SleepUntil(a.OverBy())

		b := p[1].Win(a.Next("b"))
		p[0].BeatLost(a.Beat(kit.Long), "after b took the run over")
		r.SleepUntil(b.OverBy())

		p[2].Win(b.Next("c"))
		p[0].BeatLost(a.Beat(kit.Long), "after c took the run over")
		p[1].BeatLost(b.Beat(kit.Long), "after c took the run over")
	},
}})
