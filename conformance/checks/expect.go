package checks

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// attempt returns a grant's attempt from the history that c reads.
func attempt(c *kit.Client, g kit.Grant) (store.Attempt, bool) {
	for _, a := range c.History(g.Req.Job) {
		if a.Slot == g.Req.Slot && a.Attempt == g.Attempt {
			return a, true
		}
	}
	return store.Attempt{}, false
}

// wantAttempt fails unless the history, if there is one, has the grant's attempt, with that status.
func wantAttempt(r *kit.Run, c *kit.Client, g kit.Grant, status store.Status, handedOver bool) store.Attempt {
	if !r.Leases() && !r.Description().History {
		return store.Attempt{}
	}
	a, ok := attempt(c, g)
	if !ok {
		r.Fatalf("the history that %s reads does not have attempt %d of slot %d, which was granted to %s", c.Name(), g.Attempt, g.Req.Slot, g.Req.Instance)
	}
	wantEntry(r, a, g, status, handedOver)
	return a
}

// wantEntry fails unless an entry of a history is the grant's attempt, with that status.
func wantEntry(r *kit.Run, a store.Attempt, g kit.Grant, status store.Status, handedOver bool) {
	switch {
	case a.Slot != g.Req.Slot || a.Attempt != g.Attempt:
		r.Fatalf("in the place of attempt %d of slot %d the history has %+v", g.Attempt, g.Req.Slot, a)
	case a.Status != status || a.HandedOver != handedOver:
		r.Fatalf("attempt %d of slot %d reads %v, handed over %v; want %v, %v", g.Attempt, g.Req.Slot, a.Status, a.HandedOver, status, handedOver)
	case a.Instance != g.Req.Instance || a.Token != g.Token || a.Reason != g.Req.Reason:
		r.Fatalf("attempt %d of slot %d reads instance %q, token %d, reason %v; want %q, %d, %v", g.Attempt, g.Req.Slot, a.Instance, a.Token, a.Reason, g.Req.Instance, g.Token, g.Req.Reason)
	}
}

// wantNewest is wantAttempt for the job's newest attempt, which it reads alone.
func wantNewest(r *kit.Run, c *kit.Client, g kit.Grant, status store.Status) store.Attempt {
	h := c.HistoryPage(store.HistoryRequest{Job: g.Req.Job, Limit: 1}).Attempts
	if len(h) == 0 {
		r.Fatalf("slot %d was granted, and the history that %s reads is empty", g.Req.Slot, c.Name())
	}
	wantEntry(r, h[0], g, status, false)
	return h[0]
}

// wantOnly fails unless the grant's attempt is all of its job's history, if there is one.
func wantOnly(r *kit.Run, c *kit.Client, g kit.Grant) {
	if !r.Description().History {
		return
	}
	if h := c.History(g.Req.Job); len(h) != 1 || h[0].Instance != g.Req.Instance {
		r.Fatalf("the history of job %+q must have its one attempt, of %q; %s reads %+v", g.Req.Job, g.Req.Instance, c.Name(), h)
	}
}

// wantSlots fails unless exactly the runs of these grants are unfinished.
func wantSlots(r *kit.Run, c *kit.Client, job, when string, grants ...kit.Grant) {
	var want, got []int64
	for _, g := range grants {
		want = append(want, g.Req.Slot)
	}
	slices.Sort(want)
	for _, u := range c.Unfinished(job).Runs {
		got = append(got, u.Slot)
	}
	if !slices.Equal(got, want) {
		r.Fatalf("%s, the slots %d of the job are unfinished; %s recalls %d", when, want, c.Name(), got)
	}
}

// wantUntouched fails unless the history of a job reads as it did.
func wantUntouched(r *kit.Run, c *kit.Client, job string, before []store.Attempt, after string) {
	if now := c.History(job); !slices.Equal(before, now) {
		r.Fatalf("%s changed the history of the job\n  from %+v\n  to   %+v", after, before, now)
	}
}

// wantRunning claims, and must be told that g holds the run: who, as which attempt, for how long.
func wantRunning(r *kit.Run, c *kit.Client, req store.ClaimRequest, g kit.Grant) {
	a := c.Refused(req, store.VerdictRunning)
	if a.Holder != g.Req.Instance || a.Attempt != g.Attempt {
		r.Fatalf("running names attempt %d of %+q; want attempt %d of %+q", a.Attempt, a.Holder, g.Attempt, g.Req.Instance)
	}
	leftWithin(r, g, a.Left, a.Span)
}

// wantListed fails unless a recall lists one run, and says the same of it.
func wantListed(r *kit.Run, got kit.Listed, g kit.Grant) {
	wantHolder(r, got, g)
	leftWithin(r, g, got.Runs[0].Left, got.Span)
}

// wantHolder is wantListed but for the lease, where what was done to the store may have moved that.
func wantHolder(r *kit.Run, got kit.Listed, g kit.Grant) {
	if u := got.Runs; len(u) != 1 || u[0].Job != g.Req.Job || !u[0].Open || u[0].Holder != g.Req.Instance || u[0].Token != g.Token {
		r.Fatalf("recall must list one run, of job %+q, held by %+q with token %d; got %+v", g.Req.Job, g.Req.Instance, g.Token, u)
	}
}

// wantFinished claims a run that ended, and must be told so; by a lease store, also how.
func wantFinished(r *kit.Run, c *kit.Client, req store.ClaimRequest, status store.Status) {
	if a := c.Refused(req, store.VerdictFinished); r.Leases() && a.Status != status {
		r.Fatalf("the run ended as %v; finished says %v", status, a.Status)
	}
}

// wantAbove fails unless the later grant of a job has the greater token.
func wantAbove(r *kit.Run, earlier, later kit.Grant) {
	if later.Token <= earlier.Token {
		r.Fatalf("token %d was granted after %d", later.Token, earlier.Token)
	}
}

// leftWithin fails if what is said to be left of a lease does not lie where the
// two calls put it.
func leftWithin(r *kit.Run, g kit.Grant, left time.Duration, at kit.Span) {
	low := g.HoldsUntil().Sub(at.Returned)
	high := g.OverBy().Sub(at.Called)
	if left < low || left > high {
		r.Blame("what is said to be left is not the lease's end less the store's now: it is the whole length, the clock is read in seconds, or the two are of different clocks")
		r.Fatalf("%v of the lease of %v is said to be left; it must be from %v to %v", left, g.Req.Lease, max(0, low), max(0, high))
	}
}

// near allows for a store that reads its clock once more than it must.
func near(a, b int64) bool { return a-b <= 2 && b-a <= 2 }

// wantRecalled fails unless exactly this run of the job is unfinished, and looks
// so. Lease left is judged by the caller.
func wantRecalled(r *kit.Run, c *kit.Client, when string, g kit.Grant, open bool, counted int, newest int64) kit.Listed {
	want := store.UnfinishedRun{Job: g.Req.Job, Slot: g.Req.Slot, Attempt: g.Attempt, Open: open, Holder: g.Req.Instance, Token: g.Token, Counted: counted, Newest: newest}
	u := c.Unfinished(g.Req.Job)
	if len(u.Runs) == 1 {
		want.Left, want.End = u.Runs[0].Left, u.Runs[0].End
	}
	if len(u.Runs) != 1 || u.Runs[0] != want {
		r.Fatalf("%s, recall through %s must list (lease left aside)\n  %+v\ngot\n  %+v", when, c.Name(), want, u.Runs)
	}
	return u
}

// same fails unless the repeat got the grant again.
func same(r *kit.Run, g kit.Grant, again kit.Claimed) {
	if again.Verdict != store.VerdictWon || again.Attempt != g.Attempt || again.Token != g.Token {
		r.Fatalf("the same claim again: want won, attempt %d, token %d as before; got %v, attempt %d, token %d", g.Attempt, g.Token, again.Verdict, again.Attempt, again.Token)
	}
}
