package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// timeoutCheck tests how a plugin classifies its own timeout, which the caller's cancellation precedes in
// the other link checks.
var timeoutCheck = kit.Check{
	ID:       "link/timeout",
	Promises: []string{"R-ERROR-3"},
	Says: "a claim reaches the store, its response is dropped, and the caller waits for up to 12 s: " +
		"if the plugin's own timeout ends the call, the claim returns unknown or won",
	Causes: "a timeout of the driver or the plugin is wrapped in store.ErrNotApplied, or reported as a verdict",
	Needs:  kit.NeedLink,
	Limit:  2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		other := r.Open(1)[0]

		const tries = 10
		for try := range tries {
			if outwaitPlugin(r, c, link, other, try) {
				return
			}
		}
		r.Inconclusive("in %d tries, no claim both reached the store and lost its response", tries)
	},
}

// pluginTimeoutLimit is how long link/timeout waits for a plugin to end a call. It exceeds the usual
// default of 10 s.
const pluginTimeoutLimit = 12 * time.Second

// outwaitPlugin drops a response to a claim, and waits until the plugin ends the call. It reports whether
// the claim took effect. try counts from 0.
func outwaitPlugin(r *kit.Run, c *kit.Client, link kit.Link, other *kit.Client, try int) bool {
	awaitClaim(r, c)           // the previous try may have closed the connection
	complete(c, freshClaim(r)) // complete any one-time setup first

	dropLast := try%3 < 2 // two tries of three
	fault, _ := loseAnswer(r, link, dropLast, func() { c.Win(freshClaim(r)) })
	req := freshClaim(r)
	before := link.Traffic().Swallowed
	fault()
	defer link.Mend()

	ctx, cancel := r.Outwait(pluginTimeoutLimit)
	defer cancel()
	deadline, _ := ctx.Deadline()

	// The rival claims early, because a short memory window could end before the plugin's timeout.
	var answer kit.Claimed
	var err error
	tookEffect := false
	concurrently(r, func() {
		defer cancel()
		answer, err = c.TryClaimContext(ctx, req)
	}, func() {
		if awaitSwallowed(ctx, r, link, before) {
			r.Sleep(time.Duration(try+1) * responseTimeout) // a store can start its response before it commits
			tookEffect = isSeenAsTaken(r, other, req.Job)
		}
		if !tookEffect {
			cancel()
		}
	})

	if !tookEffect {
		return false
	}

	if err == nil { // the dropped response may have been optional
		c.Want(req, answer, store.VerdictWon)
	}
	wantUnknownOutcome(r, "a claim", err)

	endedBy := "the plugin"
	took := answer.Returned.Sub(answer.Called)
	if !answer.Returned.Before(deadline) {
		endedBy = "the caller"
	}
	r.Figure("call without a response", "ended by %s after %v", endedBy, kit.Wait(took))
	return true
}

// isSeenAsTaken reports whether a rival's claim of the job is refused. An error is legal, because the first
// claim may still hold a lock.
func isSeenAsTaken(r *kit.Run, other *kit.Client, job string) bool {
	ctx, cancel := r.Outwait(faultHitTimeout)
	defer cancel()

	rival, err := other.TryClaimContext(ctx, r.Ask(job, 0, "b"))
	return err == nil && rival.Verdict == takenVerdict(r)
}
