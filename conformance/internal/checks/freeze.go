package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// freezeChecks tests a plugin process that is suspended for a while.
var freezeChecks = []kit.Check{{
	ID:       "freeze/holder",
	Promises: []string{"R-ERROR-4", "R-ERROR-3", "R-LEASE-1", "R-LEASE-2", "R-TOKEN-3"},
	Says: "a plugin process is suspended while it holds a lease: " +
		"its calls return in time and are not reported as refused; " +
		"the lease expires on schedule and the run is taken over; " +
		"after the process resumes, its heartbeat and finish return lost",
	Causes:  "a call waits forever; heartbeats are served from the plugin's own state; a lock lasts as long as the session",
	Applies: promise.Lease,
	Needs:   kit.NeedFreeze,
	Do: func(r *kit.Run) {
		c := r.OpenOwn("frozen")
		procs := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "a"), leaseOf(3*r.Lease()))
		grant := c.Win(req)
		thaw := r.Freeze(c)

		const what = "a heartbeat through a suspended plugin"
		_, err := callWithLimits(r, frozenPluginLimits, what, c.TryHeartbeatContext, grant.Beat(req.Lease))
		if err == nil {
			r.Fatalf("a heartbeat through a suspended plugin: want an error, got a response")
		}

		// The heartbeat may have been in flight and renewed the lease, so the lease may count from
		// the end of that call.
		late := grant
		late.Span.Returned = time.Now()
		next := pollForTakeover(r, procs, late)

		thaw()
		if retryUntilResponse(r, c, 1, c.TryHeartbeatContext, grant.Beat(kit.Long)).Renewed {
			r.Fatalf("a heartbeat from a plugin that was suspended until its run was taken over: want lost, got renewed")
		}
		c.FinishLost(grant.End(store.OutcomeSuccess, "too late"), "after it was suspended and the run was taken over")

		procs[0].Record(next, store.OutcomeSuccess, "")
		wantAttempt(r, procs[1], next, store.StatusSuccess, notHandedOver)
		r.Figure("taken over after the plugin was stopped", "%v for a lease of %v",
			kit.Wait(next.Returned.Sub(grant.Called)), req.Lease)
	},
}, {
	ID:       "freeze/mid-claim",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1", "R-CLAIM-2"},
	Says: "a plugin process is suspended during claims: its calls return in time; " +
		"a retry with the same claim id through another process is granted, " +
		"and each run has one attempt, even after the first process resumes",
	Causes: "a suspended process keeps a transaction or a lock open; the claim and its record are written in two steps",
	Needs:  kit.NeedFreeze,
	Alone:  true, // the process may be suspended while it holds a lock that blocks other checks
	Do: func(r *kit.Run) {
		other := r.Open(1)[0]
		var waited time.Duration
		defer func() { r.Figure("longest wait of another process", "%v", kit.Wait(waited)) }()

		span := claimSpan(r, other, 3*time.Millisecond)
		for range 2 {
			c := r.OpenOwn("frozen")
			const when = "through a plugin that was suspended"
			claims := make([]sentClaim, 8)
			delay := upTo(r, span)

			var thaw func()
			concurrently(r, func() {
				r.Sleep(delay)
				thaw = r.Freeze(c)
			}, func() {
				r.Parallel(len(claims), func(i int) { claims[i] = tryFresh(r, c, frozenPluginLimits, when) })
			})

			startTime := time.Now()
			for _, sent := range claims {
				sent.resend(r, other, when)
			}
			waited = max(waited, time.Since(startTime))

			thaw()
			r.Sleep(deliveryDelay)
			for _, sent := range claims {
				g := sent.resend(r, other, when)
				wantOnlyAttempt(r, other, g)
				other.Record(g, store.OutcomeSuccess, "")
			}
		}
	},
}}
