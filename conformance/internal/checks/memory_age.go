package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// This file has the steps of memory/age.

// startupAllowance is how long before its last claims memory/age starts a new process. The process
// must find the slots as old as possible, but its startup must not delay the claims.
const startupAllowance = 5 * time.Second

// shortMaxLate ends within a short observation. With [store.LateTolerance], it still leaves a claim
// about 10 s to reach the store.
const shortMaxLate = 2 * time.Second

// observedRun is a run that the store must remember.
type observedRun struct {
	kit.Grant
	cause string // the likely cause if this run is the first to be forgotten; empty for the usual causes
}

// grantRunsToRemember grants one run of each kind that stores tend to forget: a finished run, a run
// whose slot is weeks old, a run that never finishes, and runs with a short lease and MaxLate. Each
// value of set uses other jobs.
func grantRunsToRemember(r *kit.Run, c *kit.Client, set int) (runs []observedRun) {
	for i, run := range []struct{ weeksLate, leftRunning bool }{{}, {weeksLate: true}, {leftRunning: true}} {
		req := r.Ask(r.Job(fmt.Sprintf("j%d-%d", set, i)), 0, "a")
		if run.weeksLate {
			req.Slot -= oldSlotAge
		}

		g := c.Win(req)
		finishUnlessLeftRunning(r, c, g, run.leftRunning)
		runs = append(runs, observedRun{Grant: g})
	}

	// The Lease and MaxLate of the runs above outlast the check, which hides an expiry that depends on
	// either. Those runs are claimed again first, so they rule out the other causes.
	for i, leftRunning := range []bool{false, true} {
		g := winWithShortTiming(r, c, r.Job(fmt.Sprintf("short%d-%d", set, i)))
		finishUnlessLeftRunning(r, c, g, leftRunning)

		expiry := "the slot's expiry"
		if leftRunning && !r.Leases() {
			expiry = "until the finish, the slot's expiry"
		}
		cause := fmt.Sprintf("%s depends on the claim's Lease (%v) or MaxLate (%v), instead of on the memory window alone; "+
			"slots of the same age were remembered if their claims had greater values",
			expiry, g.Req.Lease, g.Req.MaxLate)
		runs = append(runs, observedRun{Grant: g, cause: cause})
	}
	return runs
}

// winWithShortTiming wins a slot that has just become due on the store's clock, as a scheduler does,
// with a short Lease and MaxLate.
func winWithShortTiming(r *kit.Run, c *kit.Client, job string) kit.Grant {
	req := with(r.Ask(job, 0, "a"), leaseOf(r.Lease()))
	req.Slot = time.Now().Add(r.Skew()).Truncate(time.Second).UnixMilli()
	req.MaxLate = shortMaxLate

	a := c.Refused(req, store.VerdictWon, store.VerdictLate, store.VerdictEarly)
	if a.Verdict == store.VerdictWon {
		return kit.Grant{Claimed: a, Req: req}
	}

	// The machine stalled, or a clock was set. Other checks test whether such verdicts are right.
	r.Advise("a claim of a slot that had just become due returned %v, so it was repeated without a short MaxLate", a.Verdict)
	return c.Win(with(r.Ask(job, 0, "a"), leaseOf(r.Lease())))
}

// grantContestedRuns grants a finished run and a run that never finishes, and lets a rival claim
// both immediately, as in a fleet. The other runs get no such claim, because it could correct an
// expiry that the grant set wrongly.
func grantContestedRuns(r *kit.Run, winner, rival *kit.Client) (runs []observedRun) {
	for i, leftRunning := range []bool{false, true} {
		g := winner.Win(r.Ask(r.Job(fmt.Sprintf("contested%d", i)), 0, "a"))
		finishUnlessLeftRunning(r, winner, g, leftRunning)
		runs = append(runs, observedRun{Grant: g})
	}

	claimAgainAtAge(r, rival, runs, 0) // if the window has already passed, the later claims report that
	return runs
}

// finishUnlessLeftRunning finishes a run, unless leftRunning is set and the store is claim-only. A
// lease store would report an unfinished run as running.
func finishUnlessLeftRunning(r *kit.Run, c *kit.Client, g kit.Grant, leftRunning bool) {
	if !leftRunning || r.Leases() {
		c.Record(g, store.OutcomeSuccess, "")
	}
}

// claimAgainAtAge claims each run when it has the given age, and fails unless the claim returns
// finished. It returns false instead if a run was granted after the declared memory window had ended,
// which shows nothing.
func claimAgainAtAge(r *kit.Run, c *kit.Client, runs []observedRun, age time.Duration) bool {
	for _, run := range runs {
		// The usual MaxLate keeps a forgotten slot from being refused as late.
		req := with(r.Ask(run.Req.Job, 0, "b"), at(run.Req.Slot))

		r.SleepUntil(run.Returned.Add(age))
		a := c.Claim(req)
		if isGrantAfterWindow(r, a, run.Called) {
			return false
		}

		failIfGrantedAgain(r, a, run.Called, run.cause)
		c.Want(req, a, store.VerdictFinished)
	}
	return true
}

// abandonRuns leaves two runs without a holder: one whose lease expires, and one that is released. It
// returns no runs on a claim-only store.
func abandonRuns(r *kit.Run, c *kit.Client) []kit.Grant {
	if !r.Leases() {
		return nil
	}

	crashed := c.Win(with(r.Ask(r.Job("crashed"), 0, "a"), leaseOf(r.Lease())))
	released := handOver(c, with(r.Ask(r.Job("released"), 0, "a"), leaseOf(r.Lease())))
	return []kit.Grant{crashed, released}
}

// wantResumable fails unless the abandoned run of g is recalled and can be taken over.
func wantResumable(r *kit.Run, c *kit.Client, g kit.Grant) {
	const cause = "the start of a plugin, a sweeper or a TTL ends or deletes runs that have no live lease; " +
		"such a run must stay unfinished until a claim takes it over or ends it"

	r.SleepUntil(g.OverBy())
	age := kit.Wait(time.Since(g.Returned))
	if len(c.Unfinished(g.Req.Job).Runs) == 0 {
		r.Blame(cause)
		r.Fatalf("recall of job %q, whose run was left without a holder %v ago: got no unfinished run, want slot %d",
			g.Req.Job, age, g.Req.Slot)
	}

	req := with(g.Next("b"), leaseOf(kit.Long))
	a := c.Claim(req)
	if a.Verdict != store.VerdictWon {
		r.Blame(cause)
		r.Fatalf("takeover in job %q, whose run was left without a holder %v ago: got %v, want won", g.Req.Job, age, a.Verdict)
	}
	c.Record(kit.Grant{Claimed: a, Req: req}, store.OutcomeSuccess, "")
}
