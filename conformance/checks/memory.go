package checks

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// memoryChecks: what was granted is not forgotten.
var memoryChecks = []kit.Check{{
	ID:       "memory/granted-slots",
	Promises: []string{"R-MEMORY-1", "R-CLAIM-4"},
	Says:     "as many slots as are declared to be remembered (at most 1000; thirty where that is for ever or a matter of time only) are run with a history of one run and the longest error texts, then claimed again: none is granted, and the newest is answered finished; a claim-only store that declares no number is asked after eleven hundred newer ones, or as many as a minute, or a quarter of what it declares, is enough for",
	Causes:   "the record of the history is the only memory of a run; a log or a stream that is bounded by bytes, or by a number that is not declared",
	Limit:    3 * time.Minute, // three thousand calls, one after the other
	Do: func(r *kit.Run) {
		p := r.Open(2)
		n := 30
		if m := r.Description().Memory; !m.Forever && m.Runs > 0 {
			n = min(1000, m.Runs)
		}
		ask := func(slot int) store.ClaimRequest {
			return with(r.Ask(r.Job("j"), slot, fmt.Sprintf("i%d", slot)), keeping(1))
		}
		began := time.Now()
		for slot := range n {
			g := p[slot%2].Win(ask(slot))
			p[slot%2].Record(g, store.OutcomeFailed, strings.Repeat("x", store.MaxErrorLength))
		}
		if m := r.Description().Memory; !r.Leases() && m.Runs == 0 {
			patience := time.Minute
			if m.Window > 0 {
				patience = min(patience, m.Window/4)
			}
			more := 0
			for ; more < 1100 && time.Since(began) < patience; more++ { // in turn: some stores take no older slot
				p[more%2].Win(ask(n + more))
			}
			for slot := range n {
				req := ask(slot)
				a := p[slot%2].Claim(req)
				if a.Verdict == store.VerdictWon && m.Window > 0 && time.Since(began) > m.Window*9/10 {
					r.Inconclusive("the machine was too slow: most of the declared window of %v had passed before the runs could be claimed again", m.Window)
				}
				p[slot%2].Want(req, a, store.VerdictFinished)
			}
			r.Figure("slots of one job that are remembered", "%d; not tried beyond", more+n)
			return
		}
		for slot := range n {
			req := ask(slot)
			a := p[slot%2].Claim(req)
			endIfWindowPassed(r, a, began)
			p[slot%2].Want(req, a, store.VerdictFinished, store.VerdictSuperseded)
			if slot == n-1 && a.Verdict != store.VerdictFinished {
				r.Fatalf("the newest run is answered %v; want finished", a.Verdict)
			}
			if !r.Leases() && a.Verdict == store.VerdictSuperseded {
				r.Fatalf("a claim-only store answered superseded")
			}
		}
		r.Figure("slots of one job that are remembered", "%d; not tried beyond", n)
	},
}, {
	ID:       "memory/newest",
	Promises: []string{"R-CLAIM-4", "R-HISTORY-2"},
	Says:     "the newest granted slot ends before an older one, with a history of one run: claimed again it is answered finished",
	Causes:   "what ended first is dropped first, and with it goes the only proof that the newest slot ran",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		ask := func(slot int) store.ClaimRequest {
			return with(r.Ask(r.Job("j"), slot, "a"), keeping(1), allow)
		}
		older := p[0].Win(ask(0))
		complete(p[1], ask(1))
		r.Sleep(kit.Slack)
		p[0].Record(older, store.OutcomeSuccess, "")
		for _, c := range p {
			c.Refused(ask(1), store.VerdictFinished)
			c.Refused(ask(0), store.VerdictFinished, store.VerdictSuperseded)
		}
	},
}, {
	ID:       "memory/age",
	Promises: []string{"R-MEMORY-1"},
	Says:     "slots that were run, one of them weeks after its time, are claimed again after a while (as long as is declared, if the run is given that much time) and none is granted; nor is one that was left running, on a claim-only store",
	Causes:   "keys that expire; a sweeper that goes by the slot; a trim or a compaction that counts the runs of all jobs, among which others ran meanwhile; the window counted from the slot instead of from the grant",
	Do: func(r *kit.Run) {
		p := r.Open(2)
		wait := r.Age()
		if m := r.Description().Memory; !m.Forever && m.Window > 0 {
			wait = min(wait, m.Window*9/10)
		}
		var asks []store.ClaimRequest
		var first, last time.Time
		for i, end := range []bool{true, true, false} {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", i)), 0, "a")
			if i == 1 {
				req.Slot -= weeks
			}
			g := p[i%2].Win(req)
			if i == 0 {
				first = g.Called
			}
			last = g.Returned
			if end || r.Leases() {
				p[i%2].Record(g, store.OutcomeSuccess, "")
			}
			req.ID, req.Instance = store.NewClaimID(), "b"
			asks = append(asks, req)
		}
		r.SleepUntil(last.Add(wait))
		for i, req := range asks {
			wantRemembered(r, p[i%2], req, first)
		}
		r.Figure("remembered for at least", "%v", kit.Wait(wait))
	},
}, {
	ID:       "memory/unfinished",
	Promises: []string{"R-MEMORY-2"},
	Says:     "a run that is held, and one whose lease ran out, of slots weeks ago, outlast twenty newer runs with a history of one run: they are recalled, and the held one is renewed and finished",
	Causes:   "trimming counts unfinished runs, or goes by the age of the slot",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		ask := func(slot int) store.ClaimRequest {
			return with(beside(r, job, slot), keeping(1), at(r.Slot(slot)-weeks))
		}
		held := p[0].Win(ask(0))
		for slot := range 20 {
			complete(p[slot%2], ask(slot+1))
		}
		// The newest run of the job: no newer grant closes it.
		left := crash(r, p[1], ask(30), 1)
		wantSlots(r, p[1], job, "after twenty newer runs", held, left)
		p[0].Renew(held, kit.Long)
		p[1].Refused(held.Next("b"), store.VerdictRunning)
		p[0].Record(held, store.OutcomeSuccess, "")
		wantSlots(r, p[0], job, "after the held run finished", left)
		p[0].Win(left.Next("b"))
	},
}, {
	ID:       "memory/other-job",
	Promises: []string{"R-MEMORY-3"},
	Says:     "after twelve hundred runs of busy jobs, some of them with a history of one run, a quiet job's finished run is still answered finished and still in its history",
	Causes:   "one history for all jobs; a bound on the number of keys, or on that of all runs; trimming without the job's name",
	Do: func(r *kit.Run) {
		const busy, runs = 40, 30 // jobs, and runs of each: more than a store would bound all by
		p := r.Open(4)
		quiet := r.Job("quiet")
		g := complete(p[0], r.Ask(quiet, 0, "a"))
		r.Parallel(busy, func(i int) {
			job, c := r.Job(fmt.Sprintf("busy%d", i)), p[i%len(p)]
			for slot := range runs {
				complete(c, with(r.Ask(job, slot, "b"), keeping(1+3*(i%4))))
			}
		})
		wantRemembered(r, p[1], another(r, g, "b"), g.Called)
		wantFinished(r, p[1], g.Next("b"), store.StatusSuccess)
		wantAttempt(r, p[1], g, store.StatusSuccess, false)
		r.Figure("other jobs' runs", "%d; not tried beyond", busy*runs)
	},
}}

// weeks is how old slots are that are still no later than [kit.Run.Ask] allows, in ms.
const weeks = 25 * 24 * 3_600_000

// wantRemembered claims a run that was first asked for at that time, and must be told finished.
// A grant after the declared window proves nothing.
func wantRemembered(r *kit.Run, c *kit.Client, req store.ClaimRequest, first time.Time) {
	a := c.Claim(req)
	endIfWindowPassed(r, a, first)
	c.Want(req, a, store.VerdictFinished)
}

// endIfWindowPassed ends the check as inconclusive if a run was granted again after the
// declared memory window, counted from first.
func endIfWindowPassed(r *kit.Run, a kit.Claimed, first time.Time) {
	m := r.Description().Memory
	if a.Verdict == store.VerdictWon && !m.Forever && m.Window > 0 && time.Since(first) >= m.Window {
		r.Inconclusive("the machine was too slow: the declared window of %v had passed before the runs could be claimed again", m.Window)
	}
}
