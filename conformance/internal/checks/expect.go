package checks

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// Values of the parameter handedOver of wantAttempt and wantEntry.
const (
	wasHandedOver = true
	notHandedOver = false
)

// findAttempt returns the attempt of g from the history that c reads.
func findAttempt(c *kit.Client, g kit.Grant) (store.Attempt, bool) {
	for _, a := range c.History(g.Req.Job) {
		if a.Slot == g.Req.Slot && a.Attempt == g.Attempt {
			return a, true
		}
	}
	return store.Attempt{}, false
}

// wantAttempt fails unless the history contains the attempt of g with the given status. It does
// nothing if the backend has no history.
func wantAttempt(r *kit.Run, c *kit.Client, g kit.Grant, status store.Status, handedOver bool) store.Attempt {
	if !r.Leases() && !r.Description().History {
		return store.Attempt{}
	}

	a, ok := findAttempt(c, g)
	if !ok {
		r.Fatalf("the history read through %s must contain attempt %d of slot %d, "+
			"which was granted to %s, but the attempt is missing",
			c.Name(), g.Attempt, g.Req.Slot, g.Req.Instance)
	}
	wantEntry(r, a, g, status, handedOver)
	return a
}

// wantEntry fails unless the history entry a is the attempt of g and has the given status.
func wantEntry(r *kit.Run, a store.Attempt, g kit.Grant, status store.Status, handedOver bool) {
	switch {
	case a.Slot != g.Req.Slot || a.Attempt != g.Attempt:
		r.Fatalf("history entry: want attempt %d of slot %d, got %+v", g.Attempt, g.Req.Slot, a)
	case a.Status != status || a.HandedOver != handedOver:
		r.Fatalf("history entry of attempt %d of slot %d: got status %v, handed over %v; want %v, %v",
			g.Attempt, g.Req.Slot, a.Status, a.HandedOver, status, handedOver)
	case a.Instance != g.Req.Instance || a.Token != g.Token || a.Reason != g.Req.Reason:
		r.Fatalf("history entry of attempt %d of slot %d: got instance %q, token %d, reason %v; want %q, %d, %v",
			g.Attempt, g.Req.Slot, a.Instance, a.Token, a.Reason, g.Req.Instance, g.Token, g.Req.Reason)
	}
}

// wantNewest is like wantAttempt, but reads only the job's newest attempt.
func wantNewest(r *kit.Run, c *kit.Client, g kit.Grant, status store.Status) store.Attempt {
	h := c.HistoryPage(store.HistoryRequest{Job: g.Req.Job, Limit: 1}).Attempts
	if len(h) == 0 {
		r.Fatalf("slot %d was granted, but the history read through %s is empty", g.Req.Slot, c.Name())
	}
	wantEntry(r, h[0], g, status, notHandedOver)
	return h[0]
}

// wantOnlyAttempt fails unless the job's history consists of the attempt of g. It does nothing if
// the backend has no history.
func wantOnlyAttempt(r *kit.Run, c *kit.Client, g kit.Grant) {
	if !r.Description().History {
		return
	}
	if h := c.History(g.Req.Job); len(h) != 1 || h[0].Instance != g.Req.Instance {
		r.Fatalf("history of job %+q: want exactly one attempt, by %q; %s returned %+v", g.Req.Job, g.Req.Instance, c.Name(), h)
	}
}

// wantSlots fails unless the job's unfinished runs are exactly those of grants.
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
		r.Fatalf("unfinished runs %s: want slots %d; %s returned %d", when, want, c.Name(), got)
	}
}

// wantUntouched fails unless the job's history equals before.
func wantUntouched(r *kit.Run, c *kit.Client, job string, before []store.Attempt, after string) {
	if now := c.History(job); !slices.Equal(before, now) {
		r.Fatalf("%s must not change the job's history\n  want %+v\n  got  %+v", after, before, now)
	}
}

// wantRunning sends req and fails unless it returns running, with the holder, attempt and remaining
// lease of g.
func wantRunning(r *kit.Run, c *kit.Client, req store.ClaimRequest, g kit.Grant) {
	a := c.Refused(req, store.VerdictRunning)
	if a.Holder != g.Req.Instance || a.Attempt != g.Attempt {
		r.Fatalf("the verdict running must name the holder: got attempt %d of %+q, want attempt %d of %+q",
			a.Attempt, a.Holder, g.Attempt, g.Req.Instance)
	}
	wantRemainingLease(r, g, a.Left, a.Span)
}

// wantListed fails unless a recall lists only the run of g, with its holder, token and remaining
// lease.
func wantListed(r *kit.Run, got kit.Listed, g kit.Grant) {
	wantHolder(r, got, g)
	wantRemainingLease(r, g, got.Runs[0].Left, got.Span)
}

// wantHolder is like wantListed, but ignores the remaining lease, which an injected fault may have
// changed.
func wantHolder(r *kit.Run, got kit.Listed, g kit.Grant) {
	runs := got.Runs
	isOnlyRun := len(runs) == 1 && runs[0].Job == g.Req.Job
	isHeld := isOnlyRun && runs[0].Open
	if !isHeld || runs[0].Holder != g.Req.Instance || runs[0].Token != g.Token {
		r.Fatalf("recall must list one run, of job %+q, held by %+q with token %d; got %+v",
			g.Req.Job, g.Req.Instance, g.Token, runs)
	}
}

// wantFinished claims a run that has ended and fails unless the claim returns finished. A lease
// store must also return the status.
func wantFinished(r *kit.Run, c *kit.Client, req store.ClaimRequest, status store.Status) {
	if a := c.Refused(req, store.VerdictFinished); r.Leases() && a.Status != status {
		r.Fatalf("the verdict finished must report how the run ended: want status %v, got %v", status, a.Status)
	}
}

// wantGreaterToken fails unless the later grant has a greater token than the earlier one.
func wantGreaterToken(r *kit.Run, earlier, later kit.Grant) {
	if later.Token <= earlier.Token {
		r.Fatalf("tokens of a job must increase: got token %d, want more than the earlier token %d", later.Token, earlier.Token)
	}
}

// wantRemainingLease fails unless left, as returned by the call during at, is consistent with the
// time at which g was granted.
func wantRemainingLease(r *kit.Run, g kit.Grant, left time.Duration, at kit.Span) {
	low := g.HoldsUntil().Sub(at.Returned)
	high := g.OverBy().Sub(at.Called)
	if left < low || left > high {
		r.Blame("the remaining lease must be the lease's end minus the store's current time; " +
			"the backend may be returning the full length, reading the clock in whole seconds, or mixing two clocks")
		r.Fatalf("remaining lease: got %v of a lease of %v, want between %v and %v",
			left, g.Req.Lease, max(0, low), max(0, high))
	}
}

// near reports whether two timestamps differ by at most 2 ms, which allows a store to read its
// clock twice in one call.
func near(a, b int64) bool { return a-b <= 2 && b-a <= 2 }

// recalled holds the expected fields of a [store.UnfinishedRun] that do not follow from its grant.
type recalled struct {
	open    bool  // the last attempt was not handed over
	counted int   // attempts that count towards MaxAttempts
	newest  int64 // the job's newest granted slot
}

// wantRecalled fails unless the run of g is the job's only unfinished run and has the given fields.
// The caller verifies the remaining lease.
func wantRecalled(r *kit.Run, c *kit.Client, when string, g kit.Grant, fields recalled) kit.Listed {
	want := store.UnfinishedRun{
		Job:     g.Req.Job,
		Slot:    g.Req.Slot,
		Attempt: g.Attempt,
		Open:    fields.open,
		Holder:  g.Req.Instance,
		Token:   g.Token,
		Counted: fields.counted,
		Newest:  fields.newest,
	}

	u := c.Unfinished(g.Req.Job)
	if len(u.Runs) == 1 {
		want.Left = u.Runs[0].Left
		want.End = u.Runs[0].End
	}

	if len(u.Runs) != 1 || u.Runs[0] != want {
		r.Fatalf("%s, recall through %s must list (ignoring the remaining lease)\n  %+v\ngot\n  %+v",
			when, c.Name(), want, u.Runs)
	}
	return u
}

// wantSameGrant fails unless a repeated claim returned the same attempt and token as g.
func wantSameGrant(r *kit.Run, g kit.Grant, again kit.Claimed) {
	if again.Verdict != store.VerdictWon || again.Attempt != g.Attempt || again.Token != g.Token {
		r.Fatalf("repeated claim: want won with the original attempt %d and token %d; got %v, attempt %d, token %d",
			g.Attempt, g.Token, again.Verdict, again.Attempt, again.Token)
	}
}
