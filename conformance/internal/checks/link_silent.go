package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// silentCheck tests connections that stay open but deliver nothing, as after a failover or behind a
// firewall that has lost its state. The other link checks cannot show that, because Mend closes every
// connection that lost data.
var silentCheck = kit.Check{
	ID:       "link/silent",
	Promises: []string{"R-ERROR-7"},
	Says: "the connections of a process stay open but deliver nothing, while new connections work: " +
		"its calls succeed again within a minute",
	Causes: "a connection is used again after a call on it timed out; a reconnect waits for the old connection",
	Needs:  kit.NeedLink,
	Limit:  5 * time.Minute, // each verb may cost silenceLimit
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		awaitRecovery(r, c) // opens the connections of every verb
		g := awaitClaim(r, c)

		link.Silence()
		start := time.Now()

		// A plugin may use a separate connection for each verb.
		failed := awaitReplacement(r, link, "claim", c.TryClaimContext, freshClaim(r))
		if r.Leases() {
			failed += awaitReplacement(r, link, "heartbeat", c.TryHeartbeatContext, g.Beat(kit.Long))
		}
		failed += awaitReplacement(r, link, "finish", c.TryFinishContext, g.End(store.OutcomeSuccess, ""))

		r.Figure("working again after", "%v; failed calls: %d", kit.Wait(time.Since(start)), failed)
	},
}

const (
	// silenceLimit is how long a plugin may keep a silent connection. It allows for a driver that
	// sends a ping after 30 s and waits 15 s for the response.
	silenceLimit = time.Minute
	// callsPerRound is how many calls awaitReplacement makes for each call with a long timeout.
	callsPerRound = 10
	// maxSilentTimeout is the longest timeout of a call in awaitReplacement.
	maxSilentTimeout = 10 * time.Second
)

// awaitReplacement repeats a call until it succeeds, and returns the number of failed calls. It ends
// the check if a whole round of calls fails after silenceLimit.
//
// Most calls have a short timeout, because a pool may drop only one connection for each failed call.
// The last call of a round has a long one, which suffices for a slow connect and for a driver's own
// read timeout. The calls do not overlap, because a pool that keeps its silent connections would open
// another one for a concurrent call.
func awaitReplacement[Q, A any](r *kit.Run, link kit.Link, name string, do verb[Q, A], req Q) (failed int) {
	try := func(timeout time.Duration) error {
		limits := callLimits{timeout: timeout, limit: timeout + faultyStoreLimits.limit}
		_, err := callWithLimits(r, limits, "a "+name+" on a silent connection", do, req)
		return err
	}

	start := time.Now()
	delivered := link.Traffic().Delivered
	for long := faultyStoreLimits.timeout; ; long = min(2*long, maxSilentTimeout) {
		isLastRound := time.Since(start) > silenceLimit

		var err error
		for n := 1; n <= callsPerRound; n++ {
			timeout := responseTimeout
			if n == callsPerRound {
				timeout = long
			}
			if err = try(timeout); err == nil {
				return failed
			}
			failed++
			r.Sleep(50 * time.Millisecond)
		}
		if !isLastRound {
			continue
		}

		const observed = "the connections of a process went silent, while new ones worked: " +
			"want a %s to succeed within %v, but %d of them failed in %v, and the plugin %s; the last error: %v"
		waited := kit.Wait(time.Since(start))
		if link.Traffic().Delivered > delivered { // the store or this machine may be slow
			r.Overdue(observed, name, silenceLimit, failed, waited, "did use a new connection", err)
		}

		awaitClaim(r, r.Open(1)[0]) // ends the check as inconclusive if the store serves no process
		r.Blame("the driver keeps a connection on which calls time out, as HTTP/2 and gRPC do by default; " +
			"enable its pings, or close the connection after a timeout")
		r.Fatalf(observed, name, silenceLimit, failed, waited, "sent nothing on a new connection", err)
	}
}
