package checks

import (
	"fmt"
	"math/rand/v2"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// overlapChecks tests the overlap policies. With OverlapSkip, a job has at most one live lease.
var overlapChecks = only(promise.Lease, []kit.Check{{
	ID:       "overlap/slots-at-once",
	Promises: []string{"R-OVERLAP-1", "R-CLAIM-6"},
	Says: "six processes concurrently claim six different slots of a job with overlap skip: " +
		"exactly one is granted, newer slots return overlap, and older slots return superseded",
	Causes: "the overlap check reads before the claim writes, " +
		"so claims of different slots do not see each other (write skew)",
	Do: func(r *kit.Run) {
		procs := r.Open(processes)
		for n := range 15 {
			job := r.Job(fmt.Sprintf("j%d", n))
			seed := uint64(r.IntN(1 << 30))
			order := rand.New(rand.NewPCG(seed, 0)).Perm(processes) // the slot of each process

			newClaim := func(i int) store.ClaimRequest { return r.Ask(job, order[i], fmt.Sprintf("i%d", i)) }
			contend(r, procs, newClaim, store.VerdictOverlap, store.VerdictSuperseded)
		}
	},
}, {
	ID:       "overlap/older-still-runs",
	Promises: []string{"R-OVERLAP-1"},
	Says: "an older slot is still running after one, and later twenty, newer slots have finished: " +
		"the next claim with overlap skip returns overlap, with the older slot, its holder and its remaining lease",
	Causes: "the overlap check reads only the most recent slots, or reads the history, which is trimmed",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		older := procs[0].Win(overlappingClaim(r, job, 0))

		slot := 1
		for _, newer := range []int{1, 20} {
			for ; slot <= newer; slot++ {
				complete(procs[1], with(overlappingClaim(r, job, slot), keeping(1)))
			}
			for _, c := range procs {
				wantOverlap(r, c, r.Ask(job, slot, "asker"), older)
			}
		}

		procs[0].Record(older, store.OutcomeSuccess, "")
		procs[0].Win(r.Ask(job, slot, "asker"))
	},
}, {
	ID:       "overlap/either-says-skip",
	Promises: []string{"R-OVERLAP-1"},
	Says:     "a live lease blocks another slot if either the claimant or the holder has overlap skip",
	Causes:   "the holder's overlap policy is not stored with the grant; only the claimant's policy is checked",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		for _, o := range []struct{ holder, claimant store.Overlap }{
			{store.OverlapSkip, store.OverlapSkip},
			{store.OverlapSkip, store.OverlapAllow},
			{store.OverlapAllow, store.OverlapSkip},
		} {
			req := r.Ask(r.Job(fmt.Sprintf("%v-%v", o.holder, o.claimant)), 0, "holder")
			req.Overlap = o.holder
			g := procs[0].Win(req)

			req = r.Ask(req.Job, 1, "asker")
			req.Overlap = o.claimant
			wantOverlap(r, procs[1], req, g)

			procs[0].Record(g, store.OutcomeSuccess, "")
			procs[1].Win(req)
		}
	},
}, {
	ID:       "overlap/no-live-lease",
	Promises: []string{"R-OVERLAP-2", "R-LEASE-2"},
	Says:     "a run whose lease expired, a run that was handed over and a run that has ended do not block another slot",
	Causes:   "the overlap check tests whether a run is unfinished instead of whether its lease is live",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := crash(r, procs[0], r.Ask(r.Job("ran-out"), 0, "holder"), 1)
		procs[1].Win(r.Ask(g.Req.Job, 1, "asker"))

		for _, outcome := range allOutcomes {
			job := r.Job(outcome.String())
			procs[0].Record(procs[0].Win(r.Ask(job, 0, "holder")), outcome, "")
			procs[1].Win(r.Ask(job, 1, "asker"))
		}
	},
}, {
	ID:       "overlap/other-job",
	Promises: []string{"R-OVERLAP-2"},
	Says:     "a live lease of another job does not block a claim, even if the job names share a prefix",
	Causes:   "the overlap check matches job names by prefix or pattern, or does not filter by job",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		name := r.Job("j")
		procs[0].Win(r.Ask(name, 0, "holder"))
		for _, other := range []string{name + "2", name + ":", name + "*", name[:len(name)-1], "%" + name[1:]} {
			procs[1].Win(r.Ask(other, 1, "asker"))
		}
	},
}, {
	ID:       "overlap/allow",
	Promises: []string{"R-OVERLAP-3"},
	Says:     "with overlap allow, five slots of a job run concurrently, and each is renewed and finished independently",
	Causes:   "one lease is kept per job instead of per run",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		var grants []kit.Grant
		for slot := range 5 {
			grants = append(grants, procs[slot%2].Win(overlappingClaim(r, job, slot)))
		}
		wantSlots(r, procs[0], job, "with overlap allow", grants...)

		for i, g := range grants {
			grants[i] = procs[i%2].Renew(g, kit.Long)
		}
		for _, i := range []int{4, 0, 2, 1, 3} {
			procs[i%2].Record(grants[i], store.OutcomeSuccess, "")
		}
		wantSlots(r, procs[1], job, "after all finished")
	},
}, {
	ID:       "overlap/takeover",
	Promises: []string{"R-OVERLAP-1"},
	Says: "overlap is also checked for later attempts: " +
		"a run that was handed over is not granted to a claim with overlap skip while an older slot is held",
	Causes: "overlap is checked only for first attempts",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		older := procs[0].Win(overlappingClaim(r, job, 0))
		released := handOver(procs[1], overlappingClaim(r, job, 1))
		next := with(released.Next("backup"), skip)
		wantOverlap(r, procs[0], next, older)

		procs[0].Record(older, store.OutcomeSuccess, "")
		procs[0].Win(next)
	},
}})

// wantOverlap sends req and fails unless it returns overlap, with the slot, holder and remaining
// lease of g.
func wantOverlap(r *kit.Run, c *kit.Client, req store.ClaimRequest, g kit.Grant) {
	a := c.Refused(req, store.VerdictOverlap)
	if a.Slot != g.Req.Slot || a.Holder != g.Req.Instance {
		r.Fatalf("the verdict overlap must name the blocking run: got slot %d of %q, want slot %d of %q",
			a.Slot, a.Holder, g.Req.Slot, g.Req.Instance)
	}
	wantRemainingLease(r, g, a.Left, a.Span)
}
