package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// leaseChecks tests that a lease expires neither early nor late, and that only its holder renews
// it.
var leaseChecks = only(promise.Lease, []kit.Check{{
	ID:       "lease/length",
	Promises: []string{"R-LEASE-1", "R-LEASE-2"},
	Says: "two other processes keep claiming runs with leases of several lengths: " +
		"no claim is granted before the lease can have expired, and none is refused after it must have expired",
	Causes: "lengths are rounded to seconds; seconds and milliseconds are confused; " +
		"the lease is counted from the slot; expiry depends on a sweeper that is slow or missing",
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		lengths := []time.Duration{r.Lease() / 4, r.Lease() / 2, r.Lease() + 7*time.Millisecond, 5 * r.Lease() / 2}
		r.Parallel(len(lengths), func(i int) {
			job := r.Job(lengths[i].String())
			g := procs[0].Win(with(r.Ask(job, 0, "holder"), leaseOf(lengths[i])))
			wantRemainingLease(r, g, g.Left, g.Span)
			next := pollForTakeover(r, procs[1:], g)
			r.Figure(fmt.Sprintf("lease of %v granted again after", lengths[i]), "%v", kit.Wait(next.Returned.Sub(g.Called)))
		})
	},
}, {
	ID:       "lease/from-heartbeat",
	Promises: []string{"R-LEASE-1", "R-LEASE-2"},
	Says: "a lease counts from the last heartbeat: " +
		"a takeover is refused until that heartbeat's lease length has elapsed, and granted afterwards",
	Causes: "a heartbeat adds to the previous end; a heartbeat does not reach the store; " +
		"the renewal uses the lease length of the claim",
	Do: func(r *kit.Run) {
		procs := r.Open(3)
		g := procs[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease())))
		for _, part := range []time.Duration{2, 3} {
			r.Sleep(r.Lease() / part)
			g = procs[0].Renew(g, r.Lease())
		}

		// Renew with a different length than the claim's, and through a different process.
		r.Sleep(r.Lease() / 2)
		g = procs[1].Renew(g, 3*r.Lease()/2)
		pollForTakeover(r, procs[1:], g)
	},
}, {
	ID:       "lease/holders-length",
	Promises: []string{"R-LEASE-3"},
	Says: "a lease has the length that its holder requested: " +
		"a claimant's long lease does not extend a short one, and a claimant's short lease does not shorten a long one",
	Causes: "the claimant's lease length is compared with the age of the holder's grant",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		concurrently(r, func() {
			g := procs[0].Win(with(r.Ask(r.Job("short"), 0, "holder"), leaseOf(r.Lease()/2)))
			takeOver(r, procs[1], g, "asker")
		}, func() {
			g := procs[0].Win(r.Ask(r.Job("long"), 0, "holder"))
			for range 5 {
				r.Sleep(r.Lease() / 8)
				wantRunning(r, procs[1], with(g.Next("asker"), leaseOf(time.Millisecond)), g)
				procs[1].Refused(with(r.Ask(g.Req.Job, 1, "asker"), leaseOf(time.Millisecond)), store.VerdictOverlap)
			}
			procs[0].Renew(g, kit.Long)
		})
	},
}, {
	ID:       "lease/renewed-after-end",
	Promises: []string{"R-LEASE-4"},
	Says:     "a heartbeat renews an expired lease if the run has not been taken over, even after another slot was granted",
	Causes:   "a heartbeat requires a live lease; the record is deleted when the lease expires",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "holder"), leaseOf(r.Lease()/2), allow)
		g := procs[0].Win(req)
		other := procs[1].Win(overlappingClaim(r, job, 1))
		if !other.Returned.Before(g.HoldsUntil()) {
			// The machine was too slow, and the newer grant may have closed the run. Fall back to
			// the case without a second slot.
			job = r.Job("alone")
			req.Job = job
			req.ID = store.NewClaimID()
			g = procs[0].Win(req)
		}

		for range 2 {
			r.SleepUntil(g.OverBy().Add(r.Lease() / 4))
			g = procs[0].Renew(g, r.Lease()/2)
		}

		r.SleepUntil(g.OverBy())
		g = procs[1].Renew(g, kit.Long)
		wantRunning(r, procs[1], g.Next("asker"), g)
		procs[0].Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "lease/never-shortened",
	Promises: []string{"R-LEASE-5"},
	Says:     "a heartbeat that requests less than the remaining lease does not change the lease",
	Causes:   "a heartbeat sets the end to now plus its length without comparing it with the previous end",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(r.Ask(r.Job("j"), 0, "holder"))
		for _, short := range []time.Duration{time.Millisecond, r.Lease() / 4, kit.Long / 2} {
			procs[0].Renew(g, short)
		}

		r.Sleep(r.Lease() / 2)
		wantRunning(r, procs[1], g.Next("asker"), g)
		wantListed(r, procs[1].Unfinished(g.Req.Job), g)
	},
}, {
	ID:       "lease/nothing-else-renews",
	Promises: []string{"R-LEASE-6"},
	Says: "the lease expires on time while the holder's process makes every other kind of call (claims, " +
		"heartbeats and finishes of other runs, recalls, wrong tokens)",
	Causes: "any call from an instance renews all its leases; reading the record resets its expiry",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		g := procs[0].Win(with(r.Ask(job, 0, "holder"), leaseOf(r.Lease())))
		mate := procs[0].Win(r.Ask(r.Job("mate"), 0, "holder"))

		for n := 0; time.Now().Before(g.OverBy()); n++ {
			mate = procs[0].Renew(mate, kit.Long)
			procs[0].Refused(mate.Next("holder"), store.VerdictRunning)
			complete(procs[0], r.Ask(r.Job(fmt.Sprintf("side%d", n)), 0, "holder"))
			procs[0].Unfinished(job)
			procs[0].Unfinished()
			procs[0].History(job)

			wrong := g.Beat(kit.Long)
			wrong.Token++
			procs[0].BeatLost(wrong, "whose token was never granted")
			wantSameGrant(r, g, procs[0].Claim(g.Req))

			if a := procs[0].Claim(r.Ask(job, 1, "holder")); a.Verdict != store.VerdictOverlap {
				// The lease may have expired since the loop condition was evaluated.
				if a.Verdict == store.VerdictWon && a.Returned.After(g.HoldsUntil()) {
					return
				}
				r.Fatalf("a newer slot while the older is held: want overlap, got %v", a.Verdict)
			}
			r.Sleep(r.Lease() / 20)
		}

		procs[1].Win(g.Next("asker"))
	},
}, {
	ID:       "lease/idle-host",
	Promises: []string{"R-LEASE-2", "R-LEASE-6"},
	Says: "the lease expires while the holder's host and plugin are alive but idle, " +
		"and the first claim from another instance is granted",
	Causes: "the plugin or its client library renews in the background",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease())))
		r.SleepUntil(g.OverBy())
		g = procs[1].Win(with(g.Next("asker"), leaseOf(3*r.Lease())))
		r.SleepUntil(g.OverBy())
		procs[0].Win(g.Next("third"))
	},
}, {
	ID:       "lease/finish-after-end",
	Promises: []string{"R-FINISH-1"},
	Says:     "a finish after the lease expired is recorded if the run has not been taken over",
	Causes:   "a finish requires a live lease; the record is deleted when the lease expires",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease()/2)))
		r.SleepUntil(g.OverBy().Add(r.Lease() / 2))
		procs[1].Record(g, store.OutcomeSuccess, "")
		procs[1].Refused(g.Next("asker"), store.VerdictFinished)
	},
}})
