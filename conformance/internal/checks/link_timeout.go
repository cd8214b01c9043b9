package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// timeoutCheck tests how a plugin classifies its own timeout, which the caller's cancellation precedes in
// the other link checks.
var timeoutCheck = kit.Check{
	ID:       "link/timeout",
	Promises: []string{"R-ERROR-3"},
	Says: "a claim reaches the store, its response is dropped, and the caller waits for up to 12 s: " +
		"if the plugin's own timeout ends the call, the claim is reported as unknown",
	Causes: "a timeout of the driver or the plugin is wrapped in store.ErrNotApplied",
	Needs:  kit.NeedLink,
	Limit:  2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		other := r.Open(1)[0]

		const tries = 4
		for range tries {
			if outwaitPlugin(r, c, link, other) {
				return
			}
		}
		r.Inconclusive("in %d tries, no claim both reached the store and lost its response", tries)
	},
}

// pluginTimeoutLimit is how long link/timeout waits for a plugin to end a call. It exceeds the usual
// default of 10 s.
const pluginTimeoutLimit = 12 * time.Second

// outwaitPlugin drops the last response to a claim, and waits until the plugin gives up. It reports whether
// the claim both took effect and returned an error.
func outwaitPlugin(r *kit.Run, c *kit.Client, link kit.Link, other *kit.Client) bool {
	awaitClaim(r, c)           // the previous try may have closed the connection
	complete(c, freshClaim(r)) // complete any one-time setup first

	const dropLast = true
	fault, _ := loseAnswer(r, link, dropLast, func() { c.Win(freshClaim(r)) })
	req := freshClaim(r)
	before := link.Traffic().Swallowed
	fault()
	defer link.Mend()

	ctx, cancel := r.Outwait(pluginTimeoutLimit)
	defer cancel()

	// The rival claims early, because a short memory window could end before the plugin's timeout.
	var err error
	tookEffect := false
	concurrently(r, func() {
		defer cancel()
		_, err = c.TryClaimContext(ctx, req)
	}, func() {
		if awaitSwallowed(ctx, r, link, before) {
			r.Sleep(responseTimeout) // a store can start its response before it commits
			tookEffect = isSeenAsTaken(r, other, req.Job)
		}
		if !tookEffect {
			cancel()
		}
	})

	if tookEffect {
		wantUnknownOutcome(r, "a claim", err)
	}
	return tookEffect && err != nil
}

// isSeenAsTaken reports whether a rival's claim of the job is refused. An error is legal, because the first
// claim may still hold a lock.
func isSeenAsTaken(r *kit.Run, other *kit.Client, job string) bool {
	ctx, cancel := r.Outwait(faultHitTimeout)
	defer cancel()

	rival, err := other.TryClaimContext(ctx, r.Ask(job, 0, "b"))
	return err == nil && rival.Verdict == takenVerdict(r)
}
