package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// linkStateChecks tests broken connections, slow connections and connection leaks.
var linkStateChecks = []kit.Check{{
	ID:       "link/cut",
	Promises: []string{"R-ERROR-3", "R-ERROR-4", "R-CLAIM-2"},
	Says:     "the connections of a process are closed and new ones are refused for a while: its calls return in time, with errors other than invalid; calls reported as not applied had no effect; the same process recovers afterwards, and every retried claim wins, with one attempt",
	Causes:   "the plugin never reconnects; a network error is reported as a verdict; a claim is buffered and sent later",
	Needs:    kit.NeedLink,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		for range 3 {
			pause := time.Duration(r.IntN(2000)) * time.Microsecond
			t := claimAround(r, []*kit.Client{c}, 6, "whose connection was cut", func() {
				r.Sleep(pause)
				link.Cut()
			})
			link.Mend()
			measureRecovery(r, c)
			t.verify(r, c)
		}
	},
}, {
	ID:       "link/slow",
	Promises: []string{"R-LEASE-1", "R-CLAIM-1"},
	Says:     "one process has a slow network: when it and a fast process claim the same runs concurrently, exactly one wins; a lease granted to the slow process holds for its full length from the earliest time at which the request can have arrived",
	Causes:   "the lease is counted from when the plugin sent the claim; the plugin computes the lease's end on its own clock",
	Needs:    kit.NeedLink,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		near := r.Open(2)
		complete(c, r.Ask(r.Job("warm"), 0, "a"))
		const far = 100 * time.Millisecond
		link.Delay(far)
		for n := range 3 {
			job := r.Job(fmt.Sprintf("j%d", n))
			contend(r, []*kit.Client{c, near[0]}, func(i int) store.ClaimRequest {
				r.Sleep(time.Duration(i*n) * far) // the fast process claims before, around or after the arrival of the slow claim
				return r.Ask(job, 0, []string{"far", "near"}[i])
			}, takenVerdict(r))
		}
		if !r.Leases() {
			return
		}
		req := with(r.Ask(r.Job("lease"), 0, "a"), leaseOf(2*r.Lease()))
		a := c.Win(req)
		if a.Returned.Sub(a.Called) < 2*far {
			r.Inconclusive("the link delay of %v in each direction had no effect: a call returned after %v", far, a.Returned.Sub(a.Called))
		}
		if b := pollForTakeover(r, near[1:], a); b.Returned.Before(a.HoldsUntil().Add(far)) { // the claim cannot have arrived sooner
			r.Fatalf("a lease of %v must count from when the claim reached the store, at least %v after it was sent, but it expired %v after the claim was sent", req.Lease, far, kit.Wait(b.Returned.Sub(a.Called)))
		}
	},
}, {
	ID:       "link/connections",
	Promises: []string{"R-ERROR-4"},
	Says:     "after more than two hundred calls, some of them cancelled, a process has at most a few more connections than at the start; after it is closed, it has none",
	Causes:   "a connection is abandoned without being closed after an error; the connection pool is unbounded; the plugin does not exit",
	Needs:    kit.NeedLink,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		round := func(n int) {
			r.Parallel(20, func(i int) {
				complete(c, r.Ask(r.Job(fmt.Sprintf("j%d-%d", n, i)), 0, "a"))
			})
		}
		round(0)
		first := link.Connections()
		if first == 0 {
			r.Inconclusive("the plugin has no connection over the link that it was given")
		}
		for n := range 4 {
			round(n + 1)
			r.Parallel(10, func(i int) {
				ctx, cancel := r.Within(time.Duration(i) * time.Millisecond)
				defer cancel()
				_, _ = c.TryClaimContext(ctx, r.Ask(r.Job(fmt.Sprintf("cut off %d-%d", n, i)), 0, "a"))
			})
		}
		awaitClaim(r, c)
		if !eventually(r, func() bool { return link.Connections() <= first+maxExtraConnections }) {
			r.Overdue("the plugin leaks connections: it has %d after 280 calls; want at most a few more than the %d after the first 40 calls", link.Connections(), first)
		}
		now := link.Connections()
		r.Close(c)
		if !eventually(r, func() bool { return link.Connections() == 0 }) {
			r.Overdue("connections after the plugin was closed: got %d, want 0", link.Connections())
		}
		r.Figure("connections of a process", "%d at first, %d after 280 calls", first, now)
	},
}}

// maxExtraConnections is how many more connections than at the start a plugin may have after many
// calls. It allows for replacements that are opened before the old connections close.
const maxExtraConnections = 8
