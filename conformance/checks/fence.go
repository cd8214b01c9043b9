package checks

import (
	"math"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// fenceChecks: tokens rise, and what a stale one sends changes nothing.
var fenceChecks = only(promise.Lease, []kit.Check{{
	ID:       "fence/tokens-rise",
	Promises: []string{"R-TOKEN-1"},
	Says:     "the tokens of a job rise with every grant: over finishes, hand-overs, takeovers, another slot, and a history trimmed to one run",
	Causes:   "the counter is kept with the run or with the history, and is lost with them; tokens are drawn at random",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		var last kit.Grant
		win := func(c *kit.Client, req store.ClaimRequest) kit.Grant {
			g := c.Win(with(req, keeping(1), maxAttempts(100)))
			wantAbove(r, last, g)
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
		// Left behind, and closed by a newer slot.
		win(p[0], r.Ask(job, 9, "d"))
	},
}, {
	ID:       "fence/above-clock",
	Promises: []string{"R-TOKEN-2"},
	Says:     "every token is at least the store's now in milliseconds at its grant, in a job's first grant and in later ones",
	Causes:   "tokens are counted from 1, so that they fall behind after a restore from a backup",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		job := r.Job("j")
		for slot := range 3 {
			g := c.Win(r.Ask(job, slot, "a"))
			if int64(g.Token) < g.Now {
				r.Fatalf("token %d was granted when the store's now was %d", g.Token, g.Now)
			}
			c.Record(g, store.OutcomeSuccess, "")
			r.Sleep(kit.Slack)
		}
	},
}, {
	ID:       "fence/wrong-token",
	Promises: []string{"R-TOKEN-3"},
	Says:     "heartbeat and finish with a token that was never granted for the run (one more, one less, 0, the greatest, another job's) are lost and change nothing",
	Causes:   "tokens are compared with <= or as text prefixes; 0 stands for any; the token is looked up without job and slot",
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
			beat, end := g.Beat(kit.Long*2), g.End(store.OutcomeSuccess, "")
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
	Says:     "after a takeover of a run that its holder had renewed, the earlier runner's heartbeat and finish are lost; the new holder's attempt, lease and finish stand",
	Causes:   "the last write is not fenced; any holder's token of the run is accepted; a renewal leaves something by which its holder is still known",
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
		wantUntouched(r, p[1], job, before, "a stale runner's call")
		wantRunning(r, p[0], a.Next("c"), b)
		p[1].Renew(b, kit.Long)
		p[1].Record(b, store.OutcomeSuccess, "")
		p[0].FinishLost(a.End(store.OutcomeFailed, "too late"), "after b finished the run")
		wantAttempt(r, p[0], b, store.StatusSuccess, false)
	},
}, {
	ID:       "fence/dead-token",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3"},
	Says:     "the token of an attempt that was finished, failed, interrupted or handed over is dead: no heartbeat revives it and no other outcome replaces what stands",
	Causes:   "heartbeat looks at the token, not at whether the attempt is open; the last outcome wins",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for _, o := range allOutcomes {
			job := r.Job(o.String())
			g := p[0].Win(r.Ask(job, 0, "a"))
			p[0].Record(g, o, "the first word")
			before := p[1].History(job)
			dead := func(when string) {
				p[1].BeatLost(g.Beat(kit.Long), when)
				for _, other := range allOutcomes {
					if other != o {
						p[1].FinishLost(g.End(other, "another word"), when)
					}
				}
			}
			dead("after it was finished as " + o.String())
			wantUntouched(r, p[0], job, before, "a dead token's call")
			if o == store.OutcomeReleased {
				next := p[0].Win(g.Next("b"))
				dead("after it was handed over and taken")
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
	Says:     "heartbeats of a runner that lost its run do not prolong the new holder's lease: it ends in time",
	Causes:   "heartbeat renews the run, whoever holds it",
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
