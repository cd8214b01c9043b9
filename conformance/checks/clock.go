package checks

import (
	"context"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// clockChecks: the store's clock and the plugin's differ.
var clockChecks = only(promise.Lease, []kit.Check{{
	ID:       "clock/lateness",
	Promises: []string{"R-LEASE-7", "R-LATE-1", "R-LATE-2"},
	Says:     "the store's clock is far from this machine's: a slot of now by the store's clock is granted, one of now by this machine's is late, or early, by the difference",
	Causes:   "lateness judged on the plugin's or the instance's clock",
	Needs:    kit.NeedSkew,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		const bound = 5 * time.Second
		ask := func(job string, at time.Time) store.ClaimRequest {
			req := r.Ask(r.Job(job), 0, "a")
			req.Slot, req.MaxLate, req.MaxEarly = at.UnixMilli(), bound, bound
			return req
		}
		here := c.Claim(ask("here", time.Now()))
		want := store.VerdictLate
		if r.Skew() < 0 {
			want = store.VerdictEarly
		}
		if here.Verdict != want {
			r.Fatalf("the store's clock is %v ahead of this machine's, and a slot of now by this machine's is answered %v; want %v", r.Skew(), here.Verdict, want)
		}
		if off := (here.By - r.Skew().Abs()).Abs(); off > 30*time.Second {
			r.Fatalf("the store's clock is %v ahead of this machine's, and a slot of now by this machine's is %v by %v", r.Skew(), here.Verdict, here.By)
		}
		asked := time.Now()
		there := ask("there", asked.Add(r.Skew()))
		a := c.Claim(there)
		if took := a.Returned.Sub(asked); a.Verdict == store.VerdictLate && took > bound/2 {
			r.Inconclusive("the claim took %v, so it may really have been more than %v late", kit.Wait(took), bound)
		}
		c.Want(there, a, store.VerdictWon)
		c.Record(kit.Grant{Claimed: a, Req: there}, store.OutcomeSuccess, "")
		r.Figure("the store's clock is ahead by", "%v", r.Skew())
	},
}, {
	ID:       "clock/lease",
	Promises: []string{"R-LEASE-7", "R-LEASE-1", "R-LEASE-2", "R-TOKEN-2"},
	Says:     "the store's clock is far from this machine's: a lease holds for its length and not longer, what is left of it is said rightly, tokens follow the store's clock, and so do the times in the history",
	Causes:   "a lease's end worked out on one clock and judged on another; times of the plugin's clock in the history",
	Needs:    kit.NeedSkew,
	Do: func(r *kit.Run) {
		p := r.Open(3)
		g := p[0].Win(with(r.Ask(r.Job("j"), 0, "a"), leaseOf(2*r.Lease())))
		leftWithin(r, g, g.Left, g.Span)
		if int64(g.Token) < g.Now-time.Second.Milliseconds() {
			r.Fatalf("a grant at %d by the store's clock has token %d, which is below it", g.Now, g.Token)
		}
		if a, ok := attempt(p[1], g); !ok || store.Time(a.StartedAt).Sub(time.Now().Add(r.Skew())).Abs() > 30*time.Second {
			r.Fatalf("the store's clock is %v ahead of this machine's, and an attempt that began just now reads as begun at %v", r.Skew(), store.Time(a.StartedAt))
		}
		next := succeed(r, p[1:], g)
		p[0].Record(next, store.OutcomeSuccess, "")
	},
}, {
	ID:       "clock/set",
	Promises: []string{"R-LEASE-7", "R-LEASE-2", "R-LEASE-4", "R-TOKEN-1", "R-CLAIM-4"},
	Says:     "the store is started again with a clock that is an hour behind, and then with the right one: leases hold for their length at most, and a holder can renew; tokens go on rising; what ended stays ended; for the store an hour has passed then: a lease of ten minutes is over, and one of two hours is not",
	Causes:   "a lease's end that is compared with a clock that went back: a dead runner is protected for an hour; leases that are judged on the plugin's clock; tokens that are the clock",
	Needs:    kit.NeedCrash | kit.NeedClock,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(3)
		s := r.Server()
		ask := func(job string, slot int, lease time.Duration) store.ClaimRequest {
			return with(r.Ask(r.Job(job), slot, "a"), leaseOf(lease))
		}
		done := complete(p[0], ask("done", 0, kit.Long))
		lease := 3 * r.Lease()
		left, held := p[0].Win(ask("left", 0, lease)), p[0].Win(ask("held", 0, lease))

		back := sync.OnceFunc(func() { setClock(r, p, s, r.Skew()) })
		defer back()
		setClock(r, p, s, r.Skew()-time.Hour)
		sideBySide(r, func() {
			held = p[0].Renew(held, lease)
			succeed(r, p[1:], held)
		}, func() {
			a := p[1].Refused(left.Next("b"), store.VerdictRunning)
			if a.Left > lease {
				r.Fatalf("the store's clock went back by an hour, and of a lease of %v that nobody renews %v is said to be left", lease, a.Left)
			}
			left.Span, left.Now = a.Span, a.Now // from then on it is as long as it ever was
			wantAbove(r, left, succeed(r, p[1:], left))
		})
		p[1].Refused(done.Next("b"), store.VerdictFinished)
		later := p[1].Win(ask("done", 1, kit.Long))
		wantAbove(r, done, later)

		dead, long := p[1].Win(ask("dead", 0, kit.Long)), p[1].Win(ask("long", 0, 2*time.Hour))
		back() // for the store an hour passes: the lease is over
		if a := p[0].Claim(dead.Next("b")); a.Verdict != store.VerdictWon || a.Attempt != 2 {
			r.Fatalf("the store's clock went on by an hour, and a run whose lease of %v nobody renewed is answered %v, attempt %d, %v left; want won, attempt 2: leases are judged on the store's clock", kit.Long, a.Verdict, a.Attempt, a.Left)
		}
		if a := p[0].Refused(long.Next("b"), store.VerdictRunning); a.Left > 70*time.Minute {
			r.Fatalf("the store's clock went on by an hour, and of a lease of two hours %v is said to be left", a.Left)
		}
		later = p[0].Renew(later, kit.Long)
		p[1].Refused(later.Next("b"), store.VerdictRunning)
		p[0].Record(later, store.OutcomeSuccess, "")
	},
}, {
	ID:       "clock/ahead",
	Promises: []string{"R-CLOCK-1", "R-TOKEN-1", "R-CLAIM-4", "R-CLAIM-6"},
	Says:     "a job rests each weekend and each night, and the store's clock runs eight hours ahead, a slot of then is granted, and the clock is right again: slots of now are granted, each once, and those before them are superseded; the one that was granted meanwhile is not granted again",
	Causes:   "the newest granted slot is all that is known of a job: it lies hours ahead, and everything before it is superseded; or it is forgotten, and granted again; or so few gaps are kept that those of the schedule crowd the clock's out",
	Needs:    kit.NeedCrash | kit.NeedClock | kit.NeedJobs, // which comes together with this rule
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		s := r.Server()
		job := r.Job("j")
		// A slot of so long ago by the store's clock.
		ask := func(ago time.Duration) store.ClaimRequest {
			return with(r.Ask(job, 0, "a"), at(storeNow(r, p[0])-ago.Milliseconds()))
		}
		for _, hours := range []time.Duration{80, 17, 2, 1} { // a weekend, a night, an hour
			complete(p[0], ask(hours*time.Hour))
		}
		back := sync.OnceFunc(func() { setClock(r, p, s, r.Skew()) })
		defer back()
		setClock(r, p, s, r.Skew()+8*time.Hour)
		then := complete(p[1], ask(0))
		back()

		p[0].Refused(then.Next("b"), store.VerdictFinished)
		last := then
		for range 3 {
			now := complete(p[0], ask(0))
			wantAbove(r, last, now)
			last = now
			p[1].Refused(now.Next("b"), store.VerdictFinished)
			if a := p[1].Refused(ask(time.Minute), store.VerdictSuperseded); a.Slot != now.Req.Slot {
				r.Fatalf("superseded names slot %d; the newest one that was granted since the clock is right is %d", a.Slot, now.Req.Slot)
			}
			if state := p[1].Job(job); state.Newest != now.Req.Slot {
				r.Fatalf("recall of the job says that slot %d is its newest; the newest one that was granted since the clock is right is %d", state.Newest, now.Req.Slot)
			}
			r.Sleep(kit.Slack)
		}
		p[1].Refused(with(then.Next("b"), following(0)), store.VerdictFinished)
	},
}})

// setClock starts the store again with a clock that is so far ahead of this machine's.
func setClock(r *kit.Run, p []*kit.Client, s kit.Server, ahead time.Duration) {
	act(r, "setting the store's clock", func(ctx context.Context) error { return r.SetClock(ctx, ahead) })
	act(r, "killing the store", s.Crash)
	act(r, "starting the store again", s.Again)
	restarted(r, p...)
	if is := time.Until(store.Time(storeNow(r, p[0]))); (is - ahead).Abs() > 30*time.Second {
		r.Inconclusive("the store's clock was to be %v ahead of this machine's, and is %v", ahead, is)
	}
}
