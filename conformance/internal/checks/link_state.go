package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// linkStateChecks tests broken connections, slow connections and connection leaks.
var linkStateChecks = []kit.Check{{
	ID:       "link/cut",
	Promises: []string{"R-ERROR-3", "R-ERROR-4", "R-CLAIM-2", "R-PROCESS-2"},
	Says: "the connections of a process are closed, and for a while new ones are closed too, or refused; " +
		"then the network stalls until calls time out: its calls return in time, with errors other than invalid; " +
		"calls reported as not applied had no effect; the same process recovers afterwards, " +
		"and every retried claim wins, with one attempt, and no call gets the response to an earlier call",
	Causes: "the plugin never reconnects; a network error or a failed dial is reported as a verdict; " +
		"a claim is buffered and sent later",
	Needs: kit.NeedLink,
	Limit: 2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()

		for _, cut := range []func(){link.Refuse, link.Cut, link.Cut} {
			pause := time.Duration(r.IntN(2000)) * time.Microsecond
			end := time.Now().Add(responseTimeout)
			claims := claimAround(r, []*kit.Client{c}, 6, "whose connection was cut", func() {
				r.Sleep(pause)
				cut()
			})

			// Claims that fail quickly may only have used up the closed connections of a pool.
			const enoughToDial = 10
			for len(claims.all) < enoughToDial && time.Now().Before(end) {
				claims.all = append(claims.all, tryFresh(r, c, faultyStoreLimits, claims.when))
			}

			link.Mend()
			measureRecovery(r, c)
			claims.verify(r, c)
		}

		wantNoStaleResponse(r, c, link)
	},
}, {
	ID:       "link/slow",
	Promises: []string{"R-LEASE-1", "R-CLAIM-1"},
	Says: "one process has a slow network: " +
		"when it and a fast process claim the same runs concurrently, exactly one wins; " +
		"a lease granted to the slow process holds for its full length from the earliest time at which the request can have arrived",
	Causes: "the lease is counted from when the plugin sent the claim; the plugin computes the lease's end on its own clock",
	Needs:  kit.NeedLink,
	Do: func(r *kit.Run) {
		slow, link := r.OpenLinked()
		fast := r.Open(2)
		complete(slow, r.Ask(r.Job("warm"), 0, "a"))

		const latency = 100 * time.Millisecond
		link.Delay(latency)
		for n := range 3 {
			job := r.Job(fmt.Sprintf("j%d", n))
			instances := []string{"far", "near"}
			newClaim := func(i int) store.ClaimRequest {
				// The fast process claims before, around or after the arrival of the slow claim.
				r.Sleep(time.Duration(i*n) * latency)
				return r.Ask(job, 0, instances[i])
			}
			contend(r, []*kit.Client{slow, fast[0]}, newClaim, takenVerdict(r))
		}

		if !r.Leases() {
			return
		}

		req := with(r.Ask(r.Job("lease"), 0, "a"), leaseOf(2*r.Lease()))
		grant := slow.Win(req)
		if grant.Returned.Sub(grant.Called) < 2*latency {
			r.Inconclusive("the link delay of %v in each direction had no effect: a call returned after %v",
				latency, grant.Returned.Sub(grant.Called))
		}

		takeover := pollForTakeover(r, fast[1:], grant)
		if takeover.Returned.Before(grant.HoldsUntil().Add(latency)) { // the claim cannot have arrived sooner
			r.Fatalf("a lease of %v must count from when the claim reached the store, at least %v after it was sent, "+
				"but it expired %v after the claim was sent",
				req.Lease, latency, kit.Wait(takeover.Returned.Sub(grant.Called)))
		}
	},
}, closedCheck, timeoutCheck, vanishedCheck, silentCheck, {
	ID:       "link/connections",
	Promises: []string{"R-ERROR-4"},
	Says: "under a constant load of hundreds of calls, some of them cancelled, " +
		"the number of connections of a process stops growing; after the process is closed, it has none",
	Causes: "a connection is abandoned without being closed after an error; " +
		"a connection is not returned to the pool; the plugin does not exit",
	Needs: kit.NeedLink,
	Limit: 2 * time.Minute,
	Do: func(r *kit.Run) {
		c, link := r.OpenLinked()
		calls := completeConcurrently(r, c)
		counts := []int{link.Connections()}
		if counts[0] == 0 {
			r.Inconclusive("the plugin has no connection over the link that it was given")
		}

		// A pool grows until it covers the concurrent calls, which can take several periods on a
		// busy machine. A leak grows in every period.
		for period := 1; ; period++ {
			calls += loadConnections(r, c)
			limit := counts[period-1] + maxExtraConnections
			stable := func() bool { return link.Connections() <= limit }
			if !stable() {
				r.Sleep(deliveryDelay) // the connections of cancelled calls may still be closing
			}

			counts = append(counts, link.Connections())
			if counts[period] <= limit {
				break
			}

			last := period == maxLoadPeriods || counts[period] > counts[0]+maxPoolGrowth
			if last && eventually(r, stable) {
				break
			}
			if last {
				r.Overdue("the plugin leaks connections: "+
					"over %d calls, at most %d at a time, their number grew as %v; want it to stop growing",
					calls, concurrentCalls, counts)
			}
		}

		now := link.Connections()
		r.Close(c)
		allClosed := func() bool { return link.Connections() == 0 }
		if !eventually(r, allClosed) {
			r.Overdue("connections after the plugin was closed: got %d, want 0", link.Connections())
		}
		r.Figure("connections of a process", "%d at first, %d after %d calls", counts[0], now, calls)
	},
}}

const (
	// concurrentCalls is how many calls link/connections has in flight.
	concurrentCalls = 20
	// maxExtraConnections is how many connections a plugin may add in one period of load and still
	// count as stable. It allows for replacements that are opened before the old connections close.
	maxExtraConnections = 8
	// maxLoadPeriods is how many consecutive periods of growth prove a leak. Their growth adds up
	// to more than two connections per concurrent call, which a pool does not need.
	maxLoadPeriods = 5
	// maxPoolGrowth ends the load early, so that a fast leak does not use up the connections of a
	// server that other checks share.
	maxPoolGrowth = 5 * concurrentCalls
)

// wantNoStaleResponse lets claims of new jobs time out, so that their grants arrive late. It then
// claims a run that is taken, and fails if such a claim receives one of those grants.
func wantNoStaleResponse(r *kit.Run, c *kit.Client, link kit.Link) {
	const stalled = 3
	taken := c.Win(freshClaim(r))
	sent := sentClaims{when: "whose connection stalled"}

	before := link.Traffic()
	link.Stall()
	for timeout := responseTimeout; timeout < faultyStoreLimits.timeout; timeout *= 2 {
		claims := make([]sentClaim, stalled)
		r.Parallel(stalled, func(i int) {
			claims[i] = tryFresh(r, c, callLimits{timeout: timeout, limit: faultyStoreLimits.limit}, sent.when)
		})
		sent.all = append(sent.all, claims...)
		if link.Traffic() != before { // on a busy machine, a claim can time out before it is sent
			break
		}
	}

	r.Sleep(deliveryDelay) // the plugin's deadline is a little later than the caller's
	link.Mend()
	for range 2 * stalled { // a pool may use its other connections first
		req := rivalClaim(r, taken, "b")
		a := retryUntilResponse(r, c, 1, c.TryClaimContext, req)
		endIfWindowPassed(r, a, taken.Called)
		if a.Verdict == store.VerdictWon {
			r.Blame("a connection is reused after a call on it timed out, " +
				"so the next call reads the earlier call's response; close the connection after a timeout")
		}
		c.Want(req, a, takenVerdict(r))
	}

	awaitRecovery(r, c)
	sent.verify(r, c)
}

// completeConcurrently claims and finishes runs of new jobs, and returns the number of calls.
func completeConcurrently(r *kit.Run, c *kit.Client) (calls int) {
	r.Parallel(concurrentCalls, func(int) { complete(c, freshClaim(r)) })
	return 2 * concurrentCalls
}

// loadConnections runs one period of load, in which some calls are cancelled, and returns the
// number of calls.
func loadConnections(r *kit.Run, c *kit.Client) (calls int) {
	const cancelled = concurrentCalls / 2
	for range 4 {
		calls += completeConcurrently(r, c) + cancelled
		r.Parallel(cancelled, func(i int) {
			ctx, cancel := r.Within(time.Duration(i) * time.Millisecond)
			defer cancel()
			_, _ = c.TryClaimContext(ctx, freshClaim(r))
		})
	}

	awaitClaim(r, c)
	return calls + 1
}
