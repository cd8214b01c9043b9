package checks

import (
	"fmt"
	"math/rand/v2"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// overlapChecks: at most one live lease in a job whose runs skip each other.
var overlapChecks = only(promise.Lease, []kit.Check{{
	ID:       "overlap/slots-at-once",
	Promises: []string{"R-OVERLAP-1", "R-CLAIM-6"},
	Says:     "six processes claim six different slots of a job that skips at the same moment; exactly one is granted, newer slots are answered overlap and older ones superseded",
	Causes:   "the guard reads before the claim writes, so that two claims of different slots do not see each other (write skew)",
	Do: func(r *kit.Run) {
		procs := r.Open(processes)
		for n := range 15 {
			job := r.Job(fmt.Sprintf("j%d", n))
			order := rand.New(rand.NewPCG(uint64(r.IntN(1<<30)), 0)).Perm(processes) // which process asks for which slot
			contend(r, procs, func(i int) store.ClaimRequest {
				return r.Ask(job, order[i], fmt.Sprintf("i%d", i))
			}, store.VerdictOverlap, store.VerdictSuperseded)
		}
	},
}, {
	ID:       "overlap/older-still-runs",
	Promises: []string{"R-OVERLAP-1"},
	Says:     "an older slot still runs, one newer slot, and later twenty, are done already: the next one that says skip is answered overlap, naming the older one, its holder and its lease left",
	Causes:   "the guard looks at the newest slot only, or at the last few; it looks at the history, which is trimmed",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		older := p[0].Win(beside(r, job, 0))
		slot := 1
		for _, newer := range []int{1, 20} {
			for ; slot <= newer; slot++ {
				complete(p[1], with(beside(r, job, slot), keeping(1)))
			}
			for _, c := range p {
				wantOverlap(r, c, r.Ask(job, slot, "asker"), older)
			}
		}
		p[0].Record(older, store.OutcomeSuccess, "")
		p[0].Win(r.Ask(job, slot, "asker"))
	},
}, {
	ID:       "overlap/either-says-skip",
	Promises: []string{"R-OVERLAP-1"},
	Says:     "a live lease is in the way if the claimer says skip, and also if only its holder did",
	Causes:   "the holder's overlap is not kept with the grant; only the claimer's counts",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for _, o := range [][2]store.Overlap{
			{store.OverlapSkip, store.OverlapSkip},
			{store.OverlapSkip, store.OverlapAllow},
			{store.OverlapAllow, store.OverlapSkip},
		} {
			req := r.Ask(r.Job(fmt.Sprintf("%v-%v", o[0], o[1])), 0, "holder")
			req.Overlap = o[0]
			g := p[0].Win(req)
			req = r.Ask(req.Job, 1, "asker")
			req.Overlap = o[1]
			wantOverlap(r, p[1], req, g)
			p[0].Record(g, store.OutcomeSuccess, "")
			p[1].Win(req)
		}
	},
}, {
	ID:       "overlap/no-live-lease",
	Promises: []string{"R-OVERLAP-2", "R-LEASE-2"},
	Says:     "a run whose lease ran out, one that was handed over and one that is done do not stand in the way of another slot",
	Causes:   "the guard asks if a run is unfinished instead of if its lease is live",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := crash(r, p[0], r.Ask(r.Job("ran-out"), 0, "holder"), 1)
		p[1].Win(r.Ask(g.Req.Job, 1, "asker"))
		for _, o := range allOutcomes {
			job := r.Job(o.String())
			p[0].Record(p[0].Win(r.Ask(job, 0, "holder")), o, "")
			p[1].Win(r.Ask(job, 1, "asker"))
		}
	},
}, {
	ID:       "overlap/other-job",
	Promises: []string{"R-OVERLAP-2"},
	Says:     "a live lease of another job, also one whose name begins alike, does not stand in the way",
	Causes:   "the guard matches job names by prefix or pattern, or not at all",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		name := r.Job("j")
		p[0].Win(r.Ask(name, 0, "holder"))
		for _, other := range []string{name + "2", name + ":", name + "*", name[:len(name)-1], "%" + name[1:]} {
			p[1].Win(r.Ask(other, 1, "asker"))
		}
	},
}, {
	ID:       "overlap/allow",
	Promises: []string{"R-OVERLAP-3"},
	Says:     "where all say allow, five slots of a job run side by side, and each is renewed and finished by itself",
	Causes:   "one lease is kept per job instead of per run",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		var grants []kit.Grant
		for slot := range 5 {
			grants = append(grants, p[slot%2].Win(beside(r, job, slot)))
		}
		wantSlots(r, p[0], job, "with overlap allow", grants...)
		for i, g := range grants {
			grants[i] = p[i%2].Renew(g, kit.Long)
		}
		for _, i := range []int{4, 0, 2, 1, 3} {
			p[i%2].Record(grants[i], store.OutcomeSuccess, "")
		}
		wantSlots(r, p[1], job, "after all finished")
	},
}, {
	ID:       "overlap/takeover",
	Promises: []string{"R-OVERLAP-1"},
	Says:     "the guard holds for later attempts too: a run that was handed over is not granted again while an older slot is held and the claimer says skip",
	Causes:   "the guard is asked for first attempts only",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		older := p[0].Win(beside(r, job, 0))
		next := with(handOver(p[1], beside(r, job, 1)).Next("backup"), skip)
		wantOverlap(r, p[0], next, older)
		p[0].Record(older, store.OutcomeSuccess, "")
		p[0].Win(next)
	},
}})

// wantOverlap claims, and must be told that g is in the way: its slot, its holder and its lease left.
func wantOverlap(r *kit.Run, c *kit.Client, req store.ClaimRequest, g kit.Grant) {
	a := c.Refused(req, store.VerdictOverlap)
	if a.Slot != g.Req.Slot || a.Holder != g.Req.Instance {
		r.Fatalf("overlap names slot %d of %q; slot %d of %q is in the way", a.Slot, a.Holder, g.Req.Slot, g.Req.Instance)
	}
	leftWithin(r, g, a.Left, a.Span)
}
