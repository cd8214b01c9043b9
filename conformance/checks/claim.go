package checks

import (
	"fmt"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// claimChecks: who is granted a run, and who is told what instead.
var claimChecks = []kit.Check{{
	ID:       "claim/one-winner",
	Promises: []string{"R-CLAIM-1"},
	Says:     "six processes claim the same run at the same moment, fifty slots in a row; each time exactly one wins and the others are told that it is taken",
	Causes:   "reading and writing in two steps; a lock inside one process; an answer from a cache or a replica",
	Basic:    true,
	Do: func(r *kit.Run) {
		procs := r.Open(processes)
		job := r.Job("j")
		for slot := range 50 {
			g := contend(r, procs, func(i int) store.ClaimRequest { return r.Ask(job, slot, fmt.Sprintf("i%d", i)) }, takenAs(r))
			procs[slot%processes].Record(g, store.OutcomeSuccess, "")
		}
	},
}, {
	ID:       "claim/one-winner-takeover",
	Promises: []string{"R-CLAIM-1", "R-CLAIM-5"},
	Says:     "six processes claim the second attempt of a run that was handed over, or whose lease ran out, at the same moment; exactly one wins",
	Causes:   "the first attempt is guarded by a unique key, the later ones by nothing",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(processes)
		for n := range 15 {
			var first kit.Grant
			if req := r.Ask(r.Job(fmt.Sprintf("j%d", n)), 0, "first"); n%3 == 0 {
				first = crash(r, procs[0], req, 1)
			} else {
				first = handOver(procs[0], req)
			}
			contend(r, procs, func(i int) store.ClaimRequest { return with(first.Next(fmt.Sprintf("i%d", i)), leaseOf(kit.Long)) }, store.VerdictRunning)
		}
	},
}, {
	ID:       "claim/running",
	Promises: []string{"R-CLAIM-5"},
	Says:     "while an attempt holds a live lease, any other claim of the run is answered running, with its holder, its attempt and what is left of its lease",
	Causes:   "lease left is the length, not what is left; the asker's own name is returned; claims of the holder's own instance are let through",
	Applies:  promise.Lease,
	Basic:    true,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(r.Ask(r.Job("j"), 0, "holder"))
		for c, req := range everyWay(p, g) {
			wantRunning(r, c, req, g)
		}
	},
}, {
	ID:       "claim/finished",
	Promises: []string{"R-CLAIM-4"},
	Says:     "a run that ended, as success or as interrupted, is answered finished through every process, whoever asks and however often",
	Causes:   "the record of a finished run is deleted; finished means failed only",
	Do: func(r *kit.Run) {
		p := r.Open(3)
		for _, o := range []store.Outcome{store.OutcomeSuccess, store.OutcomeInterrupted} {
			g := p[0].Win(r.Ask(r.Job(o.String()), 0, "runner"))
			p[1].Record(g, o, "")
			for c, req := range everyWay(p, g) {
				a := c.Refused(req, store.VerdictFinished)
				if forgot := !r.Leases() && (a.Status == 0 || !r.Description().History); a.Status != o.Status() && !forgot {
					r.Fatalf("the run ended as %v; finished says %v", o.Status(), a.Status)
				}
			}
		}
	},
}, {
	ID:       "claim/superseded",
	Promises: []string{"R-CLAIM-6"},
	Says:     "once a newer slot was granted, an older slot that nobody claimed is answered superseded, naming the newest granted one, also while that one runs and after it ended",
	Causes:   "the newest granted slot is not kept with the job; it is compared with the newest finished one only",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		newest := func(want store.ClaimRequest, older int) {
			for i, c := range p {
				a := c.Refused(r.Ask(job, older, fmt.Sprintf("late%d", i)), store.VerdictSuperseded)
				if a.Slot != want.Slot {
					r.Fatalf("superseded names slot %d; the newest granted slot is %d", a.Slot, want.Slot)
				}
			}
		}
		g := p[0].Win(r.Ask(job, 5, "runner"))
		newest(g.Req, 4)
		newest(g.Req, 0)
		p[1].Record(g, store.OutcomeSuccess, "")
		newest(g.Req, 4)
		g = handOver(p[1], r.Ask(job, 7, "runner"))
		newest(g.Req, 6)
	},
}, {
	ID:       "claim/superseded-closes",
	Promises: []string{"R-CLAIM-6", "R-TOKEN-3"},
	Says:     "an unfinished older run whose lease ended after a newer slot was granted is answered superseded once, is closed as interrupted by that, and is finished from then on",
	Causes:   "superseded is answered without closing the run, so that it reads unfinished for ever",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		old := p[0].Win(with(r.Ask(job, 0, "old"), leaseOf(r.Lease()), allow))
		newer := p[1].Win(with(r.Ask(job, 1, "new"), allow))

		// The newer grant may have come when the old lease was over already: then it
		// closed the old run itself (R-CLAIM-9), and the answer is finished.
		r.SleepUntil(old.OverBy())
		p[1].Refused(old.Next("backup"), store.VerdictSuperseded, store.VerdictFinished)
		p[0].Refused(old.Next("backup2"), store.VerdictFinished)
		wantAttempt(r, p[0], old, store.StatusInterrupted, false)
		wantSlots(r, p[1], job, "after the older run was superseded", newer)
		p[0].BeatLost(old.Beat(kit.Long), "after its run was closed as superseded")
		p[0].FinishLost(old.End(store.OutcomeSuccess, ""), "after its run was closed as superseded")
	},
}, {
	ID:       "claim/follows",
	Promises: []string{"R-CLAIM-7"},
	Says:     "a claim that names another attempt than the run's last as the one before it is answered running with no lease left, naming the last attempt, and is not granted",
	Causes:   "after is not looked at; it is compared with the attempts that count instead of the attempt number",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := handOver(p[0], r.Ask(r.Job("j"), 0, "a"))
		for _, after := range []int{0, 2, 100} {
			wantBehind(r, p[1], with(g.Next("b"), following(after)), g)
		}
		g = p[1].Win(g.Next("b"))
		p[0].Record(g, store.OutcomeReleased, "")
		for _, after := range []int{0, 1, 3} {
			wantBehind(r, p[1], with(g.Next("b"), following(after)), g)
		}

		// A first attempt follows none.
		fresh := with(r.Ask(r.Job("fresh"), 0, "a"), following(1))
		if a := p[0].Claim(fresh); a.Verdict == store.VerdictWon {
			r.Fatalf("a claim after attempt 1 of a run that has no attempt was granted")
		}
	},
}, {
	ID:       "claim/copy-arrives-late",
	Promises: []string{"R-CLAIM-7"},
	Says:     "a copy of a claim that arrives after its attempt was granted and handed over is not granted a second time, not even when later attempts came and went",
	Causes:   "the claim id is forgotten with the attempt, and after is not looked at",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		g := p[0].Win(r.Ask(r.Job("j"), 0, "a"))
		copies := []store.ClaimRequest{g.Req}
		for n := range 4 {
			p[n%2].Record(g, store.OutcomeReleased, "")
			for _, req := range copies {
				wantBehind(r, p[1], req, g)
			}
			g = p[n%2].Win(g.Next("a"))
			copies = append(copies, g.Req)
		}
	},
}, {
	ID:       "claim/closes-older",
	Promises: []string{"R-CLAIM-9"},
	Says:     "a grant closes, as interrupted, every older unfinished run of its job that holds no live lease, one left behind and one handed over, and leaves one that is held alone",
	Causes:   "only the newest older run is closed; runs that were handed over are missed; a live run is closed too",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		held := p[0].Win(beside(r, job, 0))
		left := p[0].Win(with(beside(r, job, 1), leaseOf(r.Lease())))
		given := p[1].Win(beside(r, job, 2))
		p[0].Record(given, store.OutcomeReleased, "")
		if given.Returned.Before(left.HoldsUntil()) { // else that grant closed it already
			wantSlots(r, p[1], job, "before the newer grant", held, left, given)
		}

		r.SleepUntil(left.OverBy())
		newer := p[1].Win(beside(r, job, 3))
		wantSlots(r, p[0], job, "after the newer grant", held, newer)
		wantAttempt(r, p[0], held, store.StatusRunning, false)
		wantAttempt(r, p[0], left, store.StatusInterrupted, false)
		wantAttempt(r, p[0], given, store.StatusInterrupted, true)
		p[0].BeatLost(left.Beat(kit.Long), "after its run was closed by a newer grant")
		p[0].Refused(left.Next("x"), store.VerdictFinished)
		p[0].Refused(given.Next("x"), store.VerdictFinished)
		p[0].Renew(held, kit.Long)
		p[0].Record(held, store.OutcomeSuccess, "")
	},
}, {
	ID:       "claim/record-at-once",
	Promises: []string{"R-CLAIM-11", "R-HISTORY-3"},
	Says:     "as soon as a claim is won, every other process reads the attempt as running in the history",
	Causes:   "the record is written after the decision; history is read from a replica or a cache",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		p := r.Open(4)
		const jobs, slots = 5, 5
		r.Parallel(jobs, func(n int) {
			job := r.Job(fmt.Sprintf("j%d", n))
			for slot := range slots {
				g := p[slot%len(p)].Win(r.Ask(job, slot, "runner"))
				reader := p[(slot+1)%len(p)]
				wantAttempt(r, reader, g, store.StatusRunning, false)
				p[slot%len(p)].Record(g, store.OutcomeSuccess, "")
			}
		})
		r.Figure("records read at once", "%d", jobs*slots)
	},
}, {
	ID:       "claim/order",
	Promises: []string{"R-CLAIM-6", "R-LATE-1", "R-LATE-2", "R-OVERLAP-1", "R-CLAIM-10"},
	Says:     "of several reasons to refuse a claim the first of the protocol's is answered: superseded before late, late and early before overlap, overlap before what the run's own attempts say; and only what is answered has an effect",
	Causes:   "the rules are asked in another order: a slot that is too early is given up as overlap, a run is closed as exhausted while another is in its way",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		held := p[0].Win(r.Ask(job, 5, "holder"))

		p[1].Refused(with(r.Ask(job, 0, "asker"), punctual), store.VerdictSuperseded)
		p[1].Refused(with(r.Ask(job, 6, "asker"), punctual), store.VerdictLate)
		p[1].Refused(with(r.Ask(job, 0, "asker"), at(held.Now+3_600_000), punctual), store.VerdictEarly)
		p[0].Record(held, store.OutcomeSuccess, "")

		// A run that has used its attempts, beside one that is held.
		job = r.Job("exhausted")
		held = p[0].Win(with(r.Ask(job, 0, "holder"), allow))
		next := crash(r, p[1], with(r.Ask(job, 1, "crashed"), allow, maxAttempts(1)), 1).Next("backup")
		next.Overlap = store.OverlapSkip
		p[0].Refused(next, store.VerdictOverlap)
		p[1].Refused(with(next, following(0)), store.VerdictOverlap)
		p[0].Record(held, store.OutcomeSuccess, "")
		p[0].Refused(next, store.VerdictExhausted)
	},
}}

// wantBehind claims a run whose last attempt was handed over, after another attempt than that.
func wantBehind(r *kit.Run, c *kit.Client, req store.ClaimRequest, last kit.Grant) {
	if a := c.Refused(req, store.VerdictRunning); a.Left != 0 || a.Attempt != last.Attempt {
		r.Fatalf("a claim after attempt %d of a run whose last attempt was handed over: want running, attempt %d, nothing left; got attempt %d, %v left", req.After, last.Attempt, a.Attempt, a.Left)
	}
}
