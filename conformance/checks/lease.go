package checks

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// leaseChecks: never over early, never for ever, and renewed by its holder only.
var leaseChecks = only(promise.Lease, []kit.Check{{
	ID:       "lease/length",
	Promises: []string{"R-LEASE-1", "R-LEASE-2"},
	Says:     "runs with leases of several lengths are claimed again and again through two other processes; none is granted before its lease can be over, and none refused after it must be",
	Causes:   "lengths rounded to seconds; seconds taken for milliseconds; the lease counted from the slot; expiry by a sweeper that is slow or not there",
	Do: func(r *kit.Run) {
		p := r.Open(3)
		lengths := []time.Duration{r.Lease() / 4, r.Lease() / 2, r.Lease() + 7*time.Millisecond, 5 * r.Lease() / 2}
		r.Parallel(len(lengths), func(i int) {
			g := p[0].Win(with(r.Ask(r.Job(lengths[i].String()), 0, "holder"), leaseOf(lengths[i])))
			leftWithin(r, g, g.Left, g.Span)
			next := succeed(r, p[1:], g)
			r.Figure(fmt.Sprintf("lease of %v granted again after", lengths[i]), "%v", kit.Wait(next.Returned.Sub(g.Called)))
		})
	},
}, {
	ID:       "lease/from-heartbeat",
	Promises: []string{"R-LEASE-1", "R-LEASE-2"},
	Says:     "after heartbeats the lease counts from the last of them: no grant before that plus its length, no refusal after",
	Causes:   "heartbeat adds to the old end; heartbeat does not reach the store; the length of the claim is used for the renewal",
	Do: func(r *kit.Run) {
		p := r.Open(3)
		g := p[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease())))
		for _, part := range []time.Duration{2, 3} {
			r.Sleep(r.Lease() / part)
			g = p[0].Renew(g, r.Lease())
		}
		// Another length than the claim's, and not through the holder's process.
		r.Sleep(r.Lease() / 2)
		g = p[1].Renew(g, 3*r.Lease()/2)
		succeed(r, p[1:], g)
	},
}, {
	ID:       "lease/holders-length",
	Promises: []string{"R-LEASE-3"},
	Says:     "a lease is as long as its holder asked: an asker with a long lease does not wait longer for a short one, and one with a short lease does not cut a long one",
	Causes:   "the asker's lease is compared with the age of the holder's grant",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		sideBySide(r, func() {
			g := p[0].Win(with(r.Ask(r.Job("short"), 0, "holder"), leaseOf(r.Lease()/2)))
			takeOver(r, p[1], g, "asker")
		}, func() {
			g := p[0].Win(r.Ask(r.Job("long"), 0, "holder"))
			for range 5 {
				r.Sleep(r.Lease() / 8)
				wantRunning(r, p[1], with(g.Next("asker"), leaseOf(time.Millisecond)), g)
				p[1].Refused(with(r.Ask(g.Req.Job, 1, "asker"), leaseOf(time.Millisecond)), store.VerdictOverlap)
			}
			p[0].Renew(g, kit.Long)
		})
	},
}, {
	ID:       "lease/renewed-after-end",
	Promises: []string{"R-LEASE-4"},
	Says:     "a heartbeat that comes after the lease ran out, while nobody took the run over and also after another slot was granted, renews it",
	Causes:   "heartbeat demands a live lease; the record vanishes when the lease ends",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		req := with(r.Ask(job, 0, "holder"), leaseOf(r.Lease()/2), allow)
		g := p[0].Win(req)
		if other := p[1].Win(beside(r, job, 1)); !other.Returned.Before(g.HoldsUntil()) {
			// The machine was too slow: the newer grant may have closed the run.
			// The plain case is left.
			job = r.Job("alone")
			req.Job, req.ID = job, store.NewClaimID()
			g = p[0].Win(req)
		}
		for range 2 {
			r.SleepUntil(g.OverBy().Add(r.Lease() / 4))
			g = p[0].Renew(g, r.Lease()/2)
		}
		r.SleepUntil(g.OverBy())
		g = p[1].Renew(g, kit.Long)
		wantRunning(r, p[1], g.Next("asker"), g)
		p[0].Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "lease/never-shortened",
	Promises: []string{"R-LEASE-5"},
	Says:     "a heartbeat that asks for less than what is left leaves the lease as it is",
	Causes:   "heartbeat sets the end to now plus its length without looking at the old end",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(r.Ask(r.Job("j"), 0, "holder"))
		for _, short := range []time.Duration{time.Millisecond, r.Lease() / 4, kit.Long / 2} {
			p[0].Renew(g, short)
		}
		r.Sleep(r.Lease() / 2)
		wantRunning(r, p[1], g.Next("asker"), g)
		wantListed(r, p[1].Unfinished(g.Req.Job), g)
	},
}, {
	ID:       "lease/nothing-else-renews",
	Promises: []string{"R-LEASE-6"},
	Says:     "while the holder's process does everything but a heartbeat of this attempt (claims, heartbeats and finishes of other runs, recalls, wrong tokens), the lease ends in time",
	Causes:   "any call of an instance renews all it holds; reading the record touches its expiry",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		g := p[0].Win(with(r.Ask(job, 0, "holder"), leaseOf(r.Lease())))
		mate := p[0].Win(r.Ask(r.Job("mate"), 0, "holder"))
		for n := 0; time.Now().Before(g.OverBy()); n++ {
			mate = p[0].Renew(mate, kit.Long)
			p[0].Refused(mate.Next("holder"), store.VerdictRunning)
			complete(p[0], r.Ask(r.Job(fmt.Sprintf("side%d", n)), 0, "holder"))
			p[0].Unfinished(job)
			p[0].Unfinished()
			p[0].History(job)
			wrong := g.Beat(kit.Long)
			wrong.Token++
			p[0].BeatLost(wrong, "whose token was never granted")
			same(r, g, p[0].Claim(g.Req))
			if a := p[0].Claim(r.Ask(job, 1, "holder")); a.Verdict != store.VerdictOverlap {
				// The lease may have ended since the loop looked.
				if a.Verdict == store.VerdictWon && a.Returned.After(g.HoldsUntil()) {
					return
				}
				r.Fatalf("a newer slot while the older is held: want overlap, got %v", a.Verdict)
			}
			r.Sleep(r.Lease() / 20)
		}
		p[1].Win(g.Next("asker"))
	},
}, {
	ID:       "lease/idle-host",
	Promises: []string{"R-LEASE-2", "R-LEASE-6"},
	Says:     "while host and plugin of the holder are alive and do nothing, the lease ends, and the first claim of another is granted",
	Causes:   "the plugin or its client library renews in the background",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease())))
		r.SleepUntil(g.OverBy())
		g = p[1].Win(with(g.Next("asker"), leaseOf(3*r.Lease())))
		r.SleepUntil(g.OverBy())
		p[0].Win(g.Next("third"))
	},
}, {
	ID:       "lease/finish-after-end",
	Promises: []string{"R-FINISH-1"},
	Says:     "a finish after the lease ran out, while nobody took the run over, is recorded",
	Causes:   "finish demands a live lease; the record vanishes when the lease ends",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(with(r.Ask(r.Job("j"), 0, "holder"), leaseOf(r.Lease()/2)))
		r.SleepUntil(g.OverBy().Add(r.Lease() / 2))
		p[1].Record(g, store.OutcomeSuccess, "")
		p[1].Refused(g.Next("asker"), store.VerdictFinished)
	},
}})
