package checks

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// serverChecks: the store itself stops for a while. No other check runs meanwhile.
var serverChecks = []kit.Check{{
	ID:       "server/paused",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2", "R-MEMORY-1"},
	Says:     "the store is frozen in the middle of claims: the calls end in time, none is called invalid, and those that say not applied were not; when the store goes on the same processes work again, and every claim asked again is won, once",
	Causes:   "a call without a deadline; a call in flight that is called not applied; a connection that is never made anew",
	Needs:    kit.NeedPause,
	Limit:    2 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(3)
		for _, c := range p {
			complete(c, r.Ask(r.Job("warm "+c.Name()), 0, "a"))
		}
		s := r.Server()
		resume := sync.OnceFunc(func() { act(r, "letting the store go on", s.Resume) })
		defer resume()
		t := claimAround(r, p, 12, "around the time when the store stopped", func() {
			r.Sleep(10 * time.Millisecond)
			act(r, "freezing the store", s.Pause)
		})
		resume()
		worksAgain(r, p...)
		r.Sleep(settle) // what was on its way has arrived
		t.judge(r, p[0])
	},
}, {
	ID:       "server/paused-lease",
	Promises: []string{"R-LEASE-1", "R-LEASE-4"},
	Says:     "the store is frozen while leases are held: when it goes on, none has ended early, not one of which a heartbeat came to nothing either, the holder can renew, and a lease that is not renewed ends",
	Causes:   "a lease that is bound to a connection; one that ends by the plugin's own timer",
	Applies:  promise.Lease,
	Needs:    kit.NeedPause,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		s := r.Server()
		long := p[0].Win(r.Ask(r.Job("long"), 0, "a"))
		short := p[0].Win(with(r.Ask(r.Job("short"), 0, "a"), leaseOf(5*r.Lease())))
		resume := sync.OnceFunc(func() { act(r, "letting the store go on", s.Resume) })
		defer resume()
		act(r, "freezing the store", s.Pause)
		ctx, cancel := r.Within(2 * r.Lease())
		_, err := p[0].TryHeartbeatContext(ctx, long.Beat(kit.Long))
		cancel()
		notInvalid(r, "a heartbeat to a frozen store", err)
		resume()
		for _, c := range p {
			mended(r, c)
		}
		stillHeld(r, p[1], long, "the store was frozen for a while")
		p[0].Renew(long, kit.Long)
		next := succeed(r, p[1:], short)
		p[1].Record(next, store.OutcomeSuccess, "")
		p[0].Record(long, store.OutcomeSuccess, "")
	},
}, {
	ID:       "server/crashed",
	Promises: []string{"R-ERROR-3", "R-MEMORY-1", "R-CLAIM-2", "R-CLAIM-4"},
	Says:     "the store is killed in the middle of claims and finishes, and started again: nothing that was acknowledged is lost, claims without an answer are won once when they are asked again, and the same processes work on",
	Causes:   "a store that acknowledges what it has not written; a script or a schema that is gone after a restart; a connection that is never made anew",
	Needs:    kit.NeedCrash,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(3)
		s := r.Server()
		back := sync.OnceFunc(func() { act(r, "starting the store again", s.Again) })
		defer back()

		// Runs of which the store has said that they ended, or are granted. Calls that are not
		// answered count for nothing.
		var ended, open []kit.Grant
		const when = "around the time when the store stopped"
		oneMore := func() {
			r.Sleep(5 * time.Millisecond)
			x := tryFresh(r, p[2], troubled, when)
			if x.err != nil {
				return
			}
			p[2].Want(x.req, x.answer, store.VerdictWon)
			g := kit.Grant{Claimed: x.answer, Req: x.req}
			if len(open) <= len(ended) {
				open = append(open, g)
			} else if f, err := inTime(r, troubled, "a finish "+when, p[2].TryFinishContext, g.End(store.OutcomeFailed, "on purpose")); err == nil {
				if !f.Recorded {
					r.Fatalf("the finish of a run that was just won is lost")
				}
				ended = append(ended, g)
			}
		}
		for len(ended)+len(open) < 8 {
			oneMore()
		}
		var t tries
		var over atomic.Bool
		sideBySide(r, func() {
			for !over.Load() {
				oneMore()
			}
		}, func() {
			defer over.Store(true)
			t = claimAround(r, p[:2], 12, when, func() {
				r.Sleep(10 * time.Millisecond)
				act(r, "killing the store", s.Crash)
			})
		})
		back()
		worksAgain(r, p...)
		for _, g := range slices.Concat(ended, open) {
			if a := p[0].Claim(another(r, g, "b")); a.Verdict == store.VerdictWon {
				r.Fatalf("a run was granted, and acknowledged, before the store was killed; after it was started again, the run is granted once more")
			}
		}
		for _, g := range ended {
			p[1].Refused(another(r, g, "b"), store.VerdictFinished)
			wantAttempt(r, p[1], g, store.StatusFailed, false)
		}
		for _, g := range open {
			same(r, g, p[1].Claim(g.Req))
			p[2].Record(g, store.OutcomeSuccess, "")
		}
		t.judge(r, p[0])
		r.Figure("acknowledged before the kill, and still there", "%d ended, %d open", len(ended), len(open))
	},
}, {
	ID:       "server/crashed-lease",
	Promises: []string{"R-LEASE-1", "R-TOKEN-1", "R-LEASE-4", "R-RECALL-1"},
	Says:     "the store is killed while leases are held, and started again: no lease has ended early, the holder renews and finishes, and the next token is greater",
	Causes:   "leases or tokens in memory only; a counter that starts anew",
	Applies:  promise.Lease,
	Needs:    kit.NeedCrash,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		s := r.Server()
		back := sync.OnceFunc(func() { act(r, "starting the store again", s.Again) })
		defer back()
		req := r.Ask(r.Job("j"), 0, "a")
		g := p[0].Renew(p[0].Win(req), kit.Long)
		act(r, "killing the store", s.Crash)
		back()
		restarted(r, p...)
		stillHeld(r, p[1], g, "the store was killed and started again")
		wantHolder(r, p[1].Unfinished(req.Job), g)
		p[0].Renew(g, kit.Long)
		p[0].Record(g, store.OutcomeReleased, "")
		next := p[1].Win(g.Next("b"))
		wantAbove(r, g, next)
		p[1].Record(next, store.OutcomeSuccess, "")
	},
}}

// stillHeld fails if a run is not held by its holder although its lease can't be
// over.
func stillHeld(r *kit.Run, c *kit.Client, g kit.Grant, after string) {
	a := c.Claim(g.Next("b"))
	if a.Returned.Before(g.HoldsUntil()) && (a.Verdict != store.VerdictRunning || a.Holder != g.Req.Instance) {
		r.Fatalf("%s, %v after a lease of %v was granted: another claim is answered %v", after, kit.Wait(a.Returned.Sub(g.Called)), g.Req.Lease, a.Verdict)
	}
	if a.Verdict == store.VerdictWon {
		r.Inconclusive("%s, and that took so long that a lease of %v was over", after, g.Req.Lease)
	}
}
