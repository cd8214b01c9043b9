package checks

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// freezeChecks: a plugin's process stops for a while.
var freezeChecks = []kit.Check{{
	ID:       "freeze/holder",
	Promises: []string{"R-ERROR-4", "R-ERROR-3", "R-LEASE-1", "R-LEASE-2", "R-TOKEN-3"},
	Says:     "a plugin process is stopped with a lease in its hands: its calls end in time and are not called refused; the lease ends when it would have, another takes the run over; let go on, the first one's heartbeat and finish are lost",
	Causes:   "a call that waits for ever; heartbeats answered from the plugin's own memory; a lock that lives as long as the session",
	Applies:  promise.Lease,
	Needs:    kit.NeedFreeze,
	Do: func(r *kit.Run) {
		c := r.OpenOwn("frozen")
		p := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "a"), leaseOf(3*r.Lease()))
		a := c.Win(req)
		thaw := r.Freeze(c)

		if _, err := inTime(r, stopped, "a heartbeat through a plugin that is stopped", c.TryHeartbeatContext, a.Beat(req.Lease)); err == nil {
			r.Fatalf("a plugin that is stopped answered a heartbeat")
		}

		// A heartbeat that was on its way may have renewed; then the lease counts from the
		// end of the call.
		late := a
		late.Span.Returned = time.Now()
		next := succeed(r, p, late)
		thaw()
		if answeredAgain(r, c, 1, c.TryHeartbeatContext, a.Beat(kit.Long)).Renewed {
			r.Fatalf("a plugin that was stopped until another had taken its run over renews it")
		}
		c.FinishLost(a.End(store.OutcomeSuccess, "too late"), "after it was stopped and another took the run over")
		p[0].Record(next, store.OutcomeSuccess, "")
		wantAttempt(r, p[1], next, store.StatusSuccess, false)
		r.Figure("taken over after the plugin was stopped", "%v for a lease of %v", kit.Wait(next.Returned.Sub(a.Called)), req.Lease)
	},
}, {
	ID:       "freeze/mid-claim",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1", "R-CLAIM-2"},
	Says:     "a plugin process is stopped while it claims: its calls end in time; asked again with the same claim id through another process each run is granted, once, also after the first process goes on",
	Causes:   "a transaction or a lock that a stopped process keeps open; the claim and its record in two steps",
	Needs:    kit.NeedFreeze,
	Alone:    true, // it may be stopped with a lock in its hands that all others wait for
	Do: func(r *kit.Run) {
		other := r.Open(1)[0]
		var waited time.Duration
		defer func() { r.Figure("another process was kept waiting for up to", "%v", kit.Wait(waited)) }()
		for range 2 {
			c := r.OpenOwn("frozen")
			const when = "through a plugin that was stopped"
			all := make([]try, 8)
			pause := time.Duration(r.IntN(3000)) * time.Microsecond
			var thaw func()
			sideBySide(r, func() {
				r.Sleep(pause)
				thaw = r.Freeze(c)
			}, func() {
				r.Parallel(len(all), func(i int) { all[i] = tryFresh(r, c, stopped, when) })
			})
			began := time.Now()
			for _, x := range all {
				x.again(r, other, when)
			}
			waited = max(waited, time.Since(began))
			thaw()
			r.Sleep(settle)
			for _, x := range all {
				g := x.again(r, other, when)
				wantOnly(r, other, g)
				other.Record(g, store.OutcomeSuccess, "")
			}
		}
	},
}}
