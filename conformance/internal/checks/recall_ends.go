package checks

import (
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// checkLeaseEnds ends attempts in every way, within their lease and after it. It compares the ends
// and expiries that the store reports with the store's times in the responses to those calls.
func checkLeaseEnds(r *kit.Run) {
	procs := r.Open(2)
	c, reader := procs[0], procs[1]

	// Every lease is renewed, so that its end does not follow from the grant.
	short := r.Lease() / 2
	start := func(job string, options ...claimOption) kit.Grant {
		req := with(r.Ask(r.Job(job), 0, "a"), leaseOf(short/2))
		return c.Renew(c.Win(with(req, options...)), short)
	}

	concurrently(r, func() {
		g := c.Win(r.Ask(r.Job("handed-over"), 0, "a"))
		wantUnfinishedEnd(r, reader, g, "after a grant", leaseEnd(g))
		g = c.Renew(g, 2*kit.Long)
		wantUnfinishedEnd(r, reader, g, "after a heartbeat", leaseEnd(g))

		release := c.Record(g, store.OutcomeReleased, "")
		wantUnfinishedEnd(r, reader, g, "after the run was handed over", release.Now)
	}, func() {
		g := start("revived")
		r.SleepUntil(g.OverBy())
		g = c.Renew(g, kit.Long)

		finish := c.Record(g, store.OutcomeSuccess, "")
		wantJobEnd(r, reader, g, "after a finish within a renewed lease", finish.Now)
	}, func() {
		g := start("late")
		r.SleepUntil(g.OverBy())
		wantUnfinishedEnd(r, reader, g, "after the lease expired", leaseEnd(g))

		c.Record(g, store.OutcomeSuccess, "")
		wantJobEnd(r, reader, g, "after a late finish", leaseEnd(g))
	}, func() {
		g := start("late-release")
		r.SleepUntil(g.OverBy())

		c.Record(g, store.OutcomeReleased, "")
		wantUnfinishedEnd(r, reader, g, "after a late handover", leaseEnd(g))
	}, func() {
		first := start("taken-over")
		second := takeOver(r, c, first, "b")
		wantUnfinishedEnd(r, reader, second, "after a takeover", leaseEnd(second))

		finish := c.Record(second, store.OutcomeFailed, "")
		wantJobEnd(r, reader, second, "after the finish of a second attempt", finish.Now)
		crashed := wantAttempt(r, reader, first, store.StatusInterrupted, notHandedOver)
		wantExpiry(r, crashed, first, "after a takeover")
	}, func() {
		g := start("exhausted", maxAttempts(1))
		r.SleepUntil(g.OverBy())

		wantExhausted(r, c, g, 1)
		wantJobEnd(r, reader, g, "after a crashed run was closed", leaseEnd(g))
	})
}

// leaseEnd returns when the lease of g's grant or last heartbeat ends, on the store's clock.
func leaseEnd(g kit.Grant) int64 { return g.Now + g.Req.Lease.Milliseconds() }

// wantRunEnd fails unless a recall lists one run, whose lease ends at want.
func wantRunEnd(r *kit.Run, got kit.Listed, when string, want int64) {
	if len(got.Runs) != 1 || !near(got.Runs[0].End, want) {
		r.Fatalf("end of the lease %s: want %d; recall of unfinished runs returned %+v", when, want, got.Runs)
	}
}

// wantUnfinishedEnd is like wantJobEnd, for a run that is unfinished. Both forms of recall must
// report the end.
func wantUnfinishedEnd(r *kit.Run, c *kit.Client, g kit.Grant, when string, want int64) {
	wantRunEnd(r, c.Unfinished(g.Req.Job), when, want)
	if got := wantJobEnd(r, c, g, when, want); got == 0 {
		r.Fatalf("end of the lease %s: want %d; recall of the job returned 0", when, want)
	}
}

// wantJobEnd fails unless the job's End is 0 or want, and the expiry of its last attempt g is right
// in the job and in the history. It returns the job's End.
func wantJobEnd(r *kit.Run, c *kit.Client, g kit.Grant, when string, want int64) int64 {
	state := c.Job(g.Req.Job)
	if state.End != 0 && !near(state.End, want) {
		r.Fatalf("end of the lease %s: want %d; recall of the job returned %d", when, want, state.End)
	}
	wantExpiry(r, state.Last, g, when+", in the recall of the job")

	listed, ok := findAttempt(c, g)
	if !ok {
		r.Fatalf("history %s: attempt %d of slot %d is missing", when, g.Attempt, g.Req.Slot)
	}
	wantExpiry(r, listed, g, when)
	return state.End
}

// wantExpiry fails if a, the record of g, has an expiry although it is running or ended within its
// lease, or if the expiry is not the lease's end. A store need not report an expiry.
func wantExpiry(r *kit.Run, a store.Attempt, g kit.Grant, when string) {
	if a.ExpiredAt == 0 {
		return
	}

	if leaseEnd(g) > a.EndedAt {
		r.Fatalf("expiry of attempt %d %s: want 0, because the attempt did not end after its lease, "+
			"which lasts until %d; got %+v", g.Attempt, when, leaseEnd(g), a)
	}
	if !near(a.ExpiredAt, leaseEnd(g)) {
		r.Fatalf("expiry of attempt %d %s: want the lease's end %d, or 0 if it is not stored; got %+v",
			g.Attempt, when, leaseEnd(g), a)
	}
}
