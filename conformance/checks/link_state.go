package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// linkStateChecks: connections that are cut, slow, or many.
var linkStateChecks = []kit.Check{{
	ID:       "link/cut",
	Promises: []string{"R-ERROR-3", "R-ERROR-4", "R-CLAIM-2"},
	Says:     "the connections of a process are cut and new ones refused for a while: its calls end in time, with an error that is not invalid; those that say not applied were not; once it can connect again the same process works on, and every claim asked again is won, once",
	Causes:   "a connection that is never made anew; an error of the network that is called a verdict; a claim that was kept and sent later",
	Needs:    kit.NeedLink,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		for range 3 {
			pause := time.Duration(r.IntN(2000)) * time.Microsecond
			t := claimAround(r, []*kit.Client{c}, 6, "whose connection was cut", func() {
				r.Sleep(pause)
				way.Cut()
			})
			way.Mend()
			worksAgain(r, c)
			t.judge(r, c)
		}
	},
}, {
	ID:       "link/slow",
	Promises: []string{"R-LEASE-1", "R-CLAIM-1"},
	Says:     "the network between one process and the store is slow: it and a fast one claim the same runs at once and one of them wins; a lease that it is granted holds for its whole length from when the request can have arrived",
	Causes:   "a lease that counts from when the plugin sent the claim; a deadline that the plugin worked out on its own clock",
	Needs:    kit.NeedLink,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		near := r.Open(2)
		complete(c, r.Ask(r.Job("warm"), 0, "a"))
		const far = 100 * time.Millisecond
		way.Delay(far)
		for n := range 3 {
			job := r.Job(fmt.Sprintf("j%d", n))
			contend(r, []*kit.Client{c, near[0]}, func(i int) store.ClaimRequest {
				r.Sleep(time.Duration(i*n) * far) // the near one: before the other arrives, at about that time, or after it
				return r.Ask(job, 0, []string{"far", "near"}[i])
			}, takenAs(r))
		}
		if !r.Leases() {
			return
		}
		req := with(r.Ask(r.Job("lease"), 0, "a"), leaseOf(2*r.Lease()))
		a := c.Win(req)
		if a.Returned.Sub(a.Called) < 2*far {
			r.Inconclusive("a call over a network that delays requests and answers by %v each was answered after %v", far, a.Returned.Sub(a.Called))
		}
		if b := succeed(r, near[1:], a); b.Returned.Before(a.HoldsUntil().Add(far)) { // it can't have arrived sooner
			r.Fatalf("a lease of %v was granted over a network that delays requests and answers by %v each, and was over %v after the claim was sent; it counts from when the claim arrived", req.Lease, far, kit.Wait(b.Returned.Sub(a.Called)))
		}
	},
}, {
	ID:       "link/connections",
	Promises: []string{"R-ERROR-4"},
	Says:     "a process that made two hundred calls, some of them cut off, has no more connections to its store than at first and a few; once it is closed it has none",
	Causes:   "a connection that is dropped and not closed after an error; a pool without a bound; a plugin that does not end",
	Needs:    kit.NeedLink,
	Do: func(r *kit.Run) {
		c, way := r.OpenLinked()
		round := func(n int) {
			r.Parallel(20, func(i int) {
				complete(c, r.Ask(r.Job(fmt.Sprintf("j%d-%d", n, i)), 0, "a"))
			})
		}
		round(0)
		first := way.Connections()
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
		mended(r, c)
		if !soon(r, func() bool { return way.Connections() <= first+fewMore }) {
			r.Overdue("after 280 calls the plugin has %d connections to its store; after the first 40 it had %d", way.Connections(), first)
		}
		now := way.Connections()
		r.Close(c)
		if !soon(r, func() bool { return way.Connections() == 0 }) {
			r.Overdue("the plugin was closed, and %d of its connections are still there", way.Connections())
		}
		r.Figure("connections of a process", "%d at first, %d after 280 calls", first, now)
	},
}}

// fewMore is how many connections more than at first a plugin may have after many
// calls: those that it makes anew before the old ones have ended.
const fewMore = 8
