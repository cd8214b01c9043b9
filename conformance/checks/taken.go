package checks

import (
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// takenChecks tests the behaviour that is specific to claim-only backends.
var takenChecks = only(promise.ClaimOnly, []kit.Check{{
	ID:       "taken/stays",
	Promises: []string{"R-CLAIM-1", "R-CLAIM-4"},
	Says:     "a run whose holder disappears stays taken: claims return finished long after the requested lease would have expired",
	Causes:   "the claim's lease is used as the memory window",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		req := with(r.Ask(r.Job("j"), 0, "gone"), leaseOf(r.Lease()))
		g := p[0].Win(req)
		p[1].Refused(g.Next("another"), store.VerdictFinished)
		r.SleepUntil(g.OverBy().Add(r.Lease()))
		for c, req := range competingClaims(p, g) {
			c.Refused(req, store.VerdictFinished)
		}
	},
}, {
	ID:       "taken/unsupported",
	Promises: []string{"R-ERROR-2", "R-DESCRIBE-1"},
	Says:     "a heartbeat, a recall of unfinished runs and a handover fail as unsupported and do not change the run",
	Causes:   "a lease backend declares itself claim-only; an empty response is returned instead of an error",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		g := c.Win(r.Ask(r.Job("j"), 0, "runner"))
		unsupported := func(verb string, err error) {
			if !errors.Is(err, store.ErrUnsupported) {
				r.Unexpected(err, "%s on a claim-only backend: want store.ErrUnsupported, got %v", verb, err)
			}
		}
		_, err := c.TryHeartbeat(g.Beat(kit.Long))
		unsupported("heartbeat", err)
		_, err = c.TryUnfinished(g.Req.Job)
		unsupported("recall of unfinished runs", err)
		_, err = c.TryUnfinished()
		unsupported("recall of unfinished runs of all jobs", err)
		_, err = c.TryFinish(g.End(store.OutcomeReleased, ""))
		unsupported("finish as released", err)
		c.Refused(rivalClaim(r, g, "another"), store.VerdictFinished)
		c.Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "taken/stranger",
	Promises: []string{"R-FINISH-1"},
	Says:     "a finish whose token (or claim id, if tokens are 0) is not the winner's returns lost and changes nothing",
	Causes:   "a finish checks only the job and the slot",
	Needs:    kit.NeedHistory,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for n, o := range endings {
			job := r.Job(fmt.Sprintf("j%d", n))
			g := p[0].Win(r.Ask(job, 0, "runner"))
			before := p[1].History(job)
			req := g.End(o, "")
			if r.Description().Fenced {
				req.Token++
			} else {
				req.ID = store.NewClaimID()
			}
			p[1].FinishLost(req, "sent by an instance that does not hold the run")
			wantUntouched(r, p[0], job, before, "a finish from an instance that does not hold the run")
			p[0].Record(g, o, "")
		}
	},
}})
