package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// killChecks: plugin processes, and their hosts, end without a word.
var killChecks = []kit.Check{{
	ID:       "kill/holder",
	Promises: []string{"R-ERROR-4", "R-LEASE-1", "R-LEASE-2", "R-HISTORY-3"},
	Says:     "a plugin process is killed with a lease in its hands: other processes see the run as running until the lease is over, not sooner and not longer, and then take it over as attempt 2",
	Causes:   "a lock that lives and dies with the session; state inside the plugin; a transaction left open",
	Applies:  promise.Lease,
	Needs:    kit.NeedKill,
	Do: func(r *kit.Run) {
		p := r.Open(3)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "a"), leaseOf(5*r.Lease()))
		g := p[0].Win(req)
		r.Kill(p[0])
		if u := p[1].Unfinished(job); u.Returned.Before(g.HoldsUntil()) {
			wantListed(r, u, g)
		}
		next := succeed(r, p[1:], g)
		wantAttempt(r, p[1], g, store.StatusInterrupted, false)
		p[2].Record(next, store.OutcomeSuccess, "")
		r.Figure("taken over after kill", "%v for a lease of %v", kit.Wait(next.Returned.Sub(g.Called)), req.Lease)
	},
}, {
	ID:       "kill/mid-claim",
	Promises: []string{"R-ERROR-4", "R-ERROR-3", "R-CLAIM-1", "R-CLAIM-2"},
	Says:     "ten times a plugin process is killed at a random moment of a claim: the call does not say refused, and asked again through another process with the same claim id the run is granted, once",
	Causes:   "a lock that outlives its process; the claim and its record in two steps",
	Needs:    kit.NeedKill,
	Limit:    2 * time.Minute,
	Do: func(r *kit.Run) {
		survivor := r.Open(1)[0]
		job := r.Job("j")
		applied := 0
		for slot := range 10 {
			victim := r.Open(1)[0]
			x := try{req: r.Ask(job, slot, "a")}
			pause := time.Duration(r.IntN(3000)) * time.Microsecond
			sideBySide(r, func() { x.answer, x.err = victim.TryClaim(x.req) }, func() {
				r.Sleep(pause)
				r.Kill(victim)
			})
			if x.err == nil {
				applied++
			}
			g := x.again(r, survivor, "through a plugin that was killed")
			survivor.Refused(another(r, g, "b"), takenAs(r))
			survivor.Record(g, store.OutcomeSuccess, fmt.Sprintf("round %d", slot))
		}
		r.Figure("claims answered before the kill", "%d of 10", applied)
	},
}, {
	ID:       "kill/answered",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1", "R-FINISH-1", "R-LEASE-1"},
	Says:     "a plugin process is killed as soon as it has answered a claim, a heartbeat and a finish: another process sees what was answered, the run taken, its lease renewed, its end recorded",
	Causes:   "an answer before the write: a queue, a buffer or a cache in the plugin that is written in the background",
	Needs:    kit.NeedKill,
	Do: func(r *kit.Run) {
		survivor := r.Open(1)[0]
		// The call is the victim's last: what it answered must be in the store.
		last := func(call func(victim *kit.Client)) {
			victim := r.Open(1)[0]
			call(victim)
			r.Kill(victim)
		}
		for n := range 3 {
			job := r.Job(fmt.Sprintf("j%d", n))
			var g kit.Grant
			last(func(victim *kit.Client) { g = victim.Win(r.Ask(job, 0, "a")) })
			if a := survivor.Claim(another(r, g, "b")); a.Verdict == store.VerdictWon {
				r.Fatalf("a claim was won, the plugin that said so was killed at once, and another claim of the run is won, too")
			}
			if r.Leases() {
				last(func(victim *kit.Client) { g = victim.Renew(g, 3*kit.Long) })
				if a := survivor.Refused(another(r, g, "b"), store.VerdictRunning); a.Left < 2*kit.Long {
					r.Fatalf("a lease was renewed for %v, the plugin that said so was killed at once, and %v is left", 3*kit.Long, a.Left)
				}
			}
			last(func(victim *kit.Client) { victim.Record(g, store.OutcomeSuccess, "") })
			const unrecorded = "a finish was answered recorded, the plugin that said so was killed at once, and "
			if r.Leases() {
				if a := survivor.Claim(another(r, g, "b")); a.Verdict != store.VerdictFinished {
					r.Fatalf(unrecorded+"another claim of the run is answered %v", a.Verdict)
				}
			}
			if r.Description().History {
				if at, _ := attempt(survivor, g); at.Status == store.StatusRunning {
					r.Fatalf(unrecorded + "the history still says that the run runs")
				}
				wantAttempt(r, survivor, g, store.StatusSuccess, false)
			}
		}
	},
}, {
	ID:       "kill/host",
	Promises: []string{"R-ERROR-4", "R-LEASE-1", "R-LEASE-2", "R-LEASE-6"},
	Says:     "a host is killed with a lease in its hands: its plugin ends within five seconds; the run is held until the lease is over, not sooner and not longer, and then taken over",
	Causes:   "a plugin that outlives its host, and renews; one that gives up its leases when it ends",
	Applies:  promise.Lease,
	Needs:    kit.NeedHost,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "a"), leaseOf(5*r.Lease()))
		h, g := r.StartHost(req)
		killHost(r, h)
		next := succeed(r, p, g)
		p[0].Record(next, store.OutcomeSuccess, "")
		r.Figure("taken over after the host was killed", "%v for a lease of %v", kit.Wait(next.Returned.Sub(g.Returned)), req.Lease)
	},
}, {
	ID:       "kill/host-taken",
	Promises: []string{"R-ERROR-4", "R-CLAIM-1"},
	Says:     "a host is killed after it won a run: its plugin ends within five seconds, and the run stays taken",
	Causes:   "a plugin that outlives its host; a claim that ends with its session",
	Applies:  promise.ClaimOnly,
	Needs:    kit.NeedHost,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		h, g := r.StartHost(r.Ask(r.Job("j"), 0, "a"))
		killHost(r, h)
		for _, c := range p {
			c.Refused(another(r, g, "b"), takenAs(r))
		}
		p[1].Record(g, store.OutcomeSuccess, "")
	},
}}

// killHost fails if the host's plugin outlives it.
func killHost(r *kit.Run, h kit.Host) {
	if err := h.Kill(); err != nil {
		r.Inconclusive("killing the host: %v", err)
	}
	began := time.Now()
	if !soon(r, func() bool { return !h.PluginLives() }) {
		r.Overdue("the host was killed, and its plugin still runs 5 s later")
	}
	r.Figure("plugin ended after its host", "%v", kit.Wait(time.Since(began)))
}
