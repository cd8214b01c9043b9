package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// killChecks tests plugin processes and hosts that are killed without warning.
var killChecks = []kit.Check{{
	ID:       "kill/holder",
	Promises: []string{"R-ERROR-4", "R-LEASE-1", "R-LEASE-2", "R-HISTORY-3"},
	Says: "a plugin process is killed while it holds a lease: " +
		"other processes see the run as running exactly until the lease expires, and then take it over as attempt 2",
	Causes:  "a lock is tied to the session; state is kept inside the plugin; a transaction is left open",
	Applies: promise.Lease,
	Needs:   kit.NeedKill,
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "a"), leaseOf(5*r.Lease()))
		g := procs[0].Win(req)
		r.Kill(procs[0])

		if u := procs[1].Unfinished(job); u.Returned.Before(g.HoldsUntil()) {
			wantListed(r, u, g)
		}

		next := pollForTakeover(r, procs[1:], g)
		wantAttempt(r, procs[1], g, store.StatusInterrupted, notHandedOver)
		procs[2].Record(next, store.OutcomeSuccess, "")
		r.Figure("taken over after kill", "%v for a lease of %v", kit.Wait(next.Returned.Sub(g.Called)), req.Lease)
	},
}, {
	ID:       "kill/mid-claim",
	Promises: []string{"R-ERROR-4", "R-ERROR-3", "R-CLAIM-1", "R-CLAIM-2"},
	Says: "a plugin process is killed at a random point in a claim, ten times: the call is not reported as refused, " +
		"and a retry with the same claim id through another process is granted, with one attempt",
	Causes: "a lock outlives its process; the claim and its record are written in two steps",
	Needs:  kit.NeedKill,
	Limit:  2 * time.Minute,
	Do: func(r *kit.Run) {
		survivor := r.Open(1)[0]
		job := r.Job("j")
		span := claimSpan(r, survivor, 3*time.Millisecond)
		applied := 0
		for slot := range 10 {
			victim := r.Open(1)[0]
			sent := sentClaim{req: r.Ask(job, slot, "a")}
			delay := span*time.Duration(slot)/10 + upTo(r, span/10) // one kill in each tenth of the claim

			claim := func() { sent.answer, sent.err = victim.TryClaim(sent.req) }
			kill := func() {
				r.Sleep(delay)
				r.Kill(victim)
			}
			concurrently(r, claim, kill)
			if sent.err == nil {
				applied++
			}

			g := sent.resend(r, survivor, "through a plugin that was killed")
			survivor.Refused(rivalClaim(r, g, "b"), takenVerdict(r))
			survivor.Record(g, store.OutcomeSuccess, fmt.Sprintf("round %d", slot))
		}

		r.Figure("claims that returned before the kill", "%d of 10", applied)
	},
}, {
	ID:       "kill/answered",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1", "R-FINISH-1", "R-LEASE-1"},
	Says: "a plugin process is killed right after it responds to a claim, a heartbeat and a finish: " +
		"another process sees the grant, the renewed lease and the recorded outcome",
	Causes: "the plugin responds before it writes, because a queue, buffer or cache is flushed in the background",
	Needs:  kit.NeedKill,
	Do: func(r *kit.Run) {
		survivor := r.Open(1)[0]

		// Kill the process right after the call. The acknowledged write must already be in the
		// store.
		callThenKill := func(call func(victim *kit.Client)) {
			victim := r.Open(1)[0]
			call(victim)
			r.Kill(victim)
		}

		for n := range 3 {
			job := r.Job(fmt.Sprintf("j%d", n))
			var g kit.Grant
			callThenKill(func(victim *kit.Client) { g = victim.Win(r.Ask(job, 0, "a")) })
			if a := survivor.Claim(r.Ask(job, 0, "b")); a.Verdict == store.VerdictWon {
				r.Fatalf("a grant must survive killing the plugin that acknowledged it; " +
					"another claim of the run: want a refusal, got won")
			}

			if r.Leases() {
				callThenKill(func(victim *kit.Client) { g = victim.Renew(g, 3*kit.Long) })
				if a := survivor.Refused(rivalClaim(r, g, "b"), store.VerdictRunning); a.Left < 2*kit.Long {
					r.Fatalf("a renewal must survive killing the plugin that acknowledged it: "+
						"want about %v remaining, got %v",
						3*kit.Long, a.Left)
				}
			}

			callThenKill(func(victim *kit.Client) { victim.Record(g, store.OutcomeSuccess, "") })
			const unrecorded = "a finish must survive killing the plugin that acknowledged it; "
			if r.Leases() {
				if a := survivor.Claim(rivalClaim(r, g, "b")); a.Verdict != store.VerdictFinished {
					r.Fatalf(unrecorded+"another claim of the run: want finished, got %v", a.Verdict)
				}
			}
			if r.Description().History {
				if at, _ := findAttempt(survivor, g); at.Status == store.StatusRunning {
					r.Fatalf(unrecorded + "status in the history: want success, got running")
				}
				wantAttempt(r, survivor, g, store.StatusSuccess, notHandedOver)
			}
		}
	},
}, {
	ID:       "kill/host",
	Promises: []string{"R-ERROR-4", "R-LEASE-1", "R-LEASE-2", "R-LEASE-6"},
	Says: "a host is killed while it holds a lease: its plugin exits within five seconds; " +
		"the run is held exactly until the lease expires, and is then taken over",
	Causes:  "the plugin outlives its host and keeps renewing; the plugin releases its leases when it exits",
	Applies: promise.Lease,
	Needs:   kit.NeedHost,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "a"), leaseOf(5*r.Lease()))
		h, g := r.StartHost(req)
		killHost(r, h)

		next := pollForTakeover(r, procs, g)
		procs[0].Record(next, store.OutcomeSuccess, "")
		r.Figure("taken over after the host was killed", "%v for a lease of %v",
			kit.Wait(next.Returned.Sub(g.Returned)), req.Lease)
	},
}, {
	ID:       "kill/host-taken",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1"},
	Says:     "a host is killed after it won a run: its plugin exits within five seconds, and the run stays taken",
	Causes:   "the plugin outlives its host; a claim ends with its session",
	Applies:  promise.ClaimOnly,
	Needs:    kit.NeedHost,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		h, g := r.StartHost(r.Ask(r.Job("j"), 0, "a"))
		killHost(r, h)

		for _, c := range procs {
			c.Refused(rivalClaim(r, g, "b"), takenVerdict(r))
		}
		procs[1].Record(g, store.OutcomeSuccess, "")
	},
}}

// killHost kills the host and fails unless its plugin exits within five seconds.
func killHost(r *kit.Run, h kit.Host) {
	if err := h.Kill(); err != nil {
		r.Inconclusive("killing the host: %v", err)
	}

	startTime := time.Now()
	hasExited := func() bool { return !h.PluginLives() }
	if !eventually(r, hasExited) {
		r.Overdue("the host was killed, and its plugin still runs 5 s later")
	}
	r.Figure("plugin ended after its host", "%v", kit.Wait(time.Since(startTime)))
}
