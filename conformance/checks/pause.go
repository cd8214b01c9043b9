package checks

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// pauseChecks: a job is paused, and people ask for runs of it.
var pauseChecks = only(promise.Lease, []kit.Check{{
	ID:       "pause/stops",
	Promises: []string{"R-PAUSE-1", "R-PAUSE-3"},
	Says:     "while a job is paused neither a new slot nor the takeover of a crashed or handed-over run is granted, through whichever process: the claims are answered overlap, marked as paused, with who paused, why, and what is left; other jobs go on; when the pause is ended, or its time is over, the same claims are won",
	Causes:   "the pause is asked about for first attempts only; it is kept in one process; a claim that it refuses leaves a record",
	Needs:    kit.NeedPauses,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		crashed := crash(r, p[0], r.Ask(job, 0, "a"), 1)
		given := handOver(p[0], r.Ask(r.Job("given"), 0, "a"))
		before := p[0].History(job)
		for _, g := range []kit.Grant{crashed, given} {
			a := p[1].Pause(pausing(g.Req.Job, store.Forever))
			if want := (store.Pause{From: a.Now, Until: store.Forever, By: "ann", Why: "moving house"}); a.Pause != want {
				r.Fatalf("a job that was not paused is paused for good: want %+v, got %+v", want, a.Pause)
			}
		}
		takeovers := []store.ClaimRequest{crashed.Next("b"), given.Next("b")}
		for _, c := range p {
			wantPaused(r, c, takeovers[0])
			wantPaused(r, c, takeovers[1])
			wantPaused(r, c, r.Ask(job, 1, "b"))
		}
		wantUntouched(r, p[0], job, before, "claims that a pause refused")
		p[0].Win(r.Ask(r.Job("other"), 0, "b"))
		for _, req := range takeovers {
			if a := p[0].Pause(store.PauseRequest{Job: req.Job, By: "bob"}); a.Pause.Stands(a.Now) {
				r.Fatalf("bob ended the pause, and it stands: %+v", a.Pause)
			}
			g := p[1].Win(req)
			p[0].Record(g, store.OutcomeSuccess, "")
		}

		timed := r.Ask(job, 2, "b")
		a := p[0].Pause(pausing(job, p[0].Unfinished(job).Now+r.Lease().Milliseconds()))
		end := time.Now().Add(msSpan(a.Pause.Until-a.Now) + kit.Slack)
		if got := p[1].Claim(timed); got.Verdict != store.VerdictWon || got.Now < a.Pause.Until { // a slow machine may be late for it
			p[1].Want(timed, got, store.VerdictOverlap)
			r.SleepUntil(end)
			p[1].Win(timed)
		}
	},
}, {
	ID:       "pause/by-hand",
	Promises: []string{"R-PAUSE-2"},
	Says:     "a run that a person asks for is granted while its job is paused, and so is its takeover by an instance; recall and history say that it was asked for; the pause stands",
	Causes:   "what a claim says of itself is not kept with the run; the grant ends the pause",
	Needs:    kit.NeedPauses,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		p[0].Pause(pausing(job, store.Forever))
		req := r.Ask(job, 0, "bob")
		req.ByHand = true
		g := crash(r, p[0], req, 1)
		if u := p[1].Unfinished(job).Runs; len(u) != 1 || !u[0].ByHand {
			r.Fatalf("a person asked for a run, and it is recalled as %+v", u)
		}
		wantPaused(r, p[1], r.Ask(job, 1, "a"))
		next := g.Next("a")
		next.Lease, next.ByHand = kit.Long, false
		complete(p[1], next)
		for _, a := range p[0].History(job) {
			if !a.ByHand {
				r.Fatalf("a person asked for a run, and the history does not say so of attempt %d: %+v", a.Attempt, a)
			}
		}
		wantPaused(r, p[0], r.Ask(job, 1, "a"))
	},
}, {
	ID:       "pause/runners",
	Promises: []string{"R-PAUSE-3"},
	Says:     "a run that is held when its job is paused is renewed, stays its holder's and ends as ever; the pause outlasts the process that asked for it, keeps its beginning when it is changed, and can stand before anything of the job was granted",
	Causes:   "the pause is asked about in a heartbeat or a finish; it is kept with the job's last run, or in the plugin",
	Needs:    kit.NeedPauses,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		job := r.Job("j")
		g := p[0].Win(r.Ask(job, 0, "a"))
		passing := r.OpenOwn("passing")
		first := passing.Pause(pausing(job, store.Forever))
		r.Close(passing)
		same(r, g, p[0].Claim(g.Req))
		g = p[0].Renew(g, 2*kit.Long)
		p[1].Refused(g.Next("b"), store.VerdictRunning)
		r.Sleep(kit.Slack)
		if again := p[1].Pause(pausing(job, store.Forever-1)); again.Pause.From != first.Pause.From || again.Pause.Until != store.Forever-1 {
			r.Fatalf("a pause from %d was changed to end at %d; it reads %+v", first.Pause.From, store.Forever-1, again.Pause)
		}
		p[0].Record(g, store.OutcomeSuccess, "")
		wantPaused(r, p[1], r.Ask(job, 1, "b"))

		unknown := r.Job("unknown")
		p[0].Pause(pausing(unknown, store.Forever))
		wantPaused(r, p[1], r.Ask(unknown, 0, "a"))
	},
}})

// pausing is the request that checks pause a job with.
func pausing(job string, until int64) store.PauseRequest {
	return store.PauseRequest{Job: job, Until: until, By: "ann", Why: "moving house"}
}

// wantPaused claims, and must be told of the pause.
func wantPaused(r *kit.Run, c *kit.Client, req store.ClaimRequest) {
	a := c.Refused(req, store.VerdictOverlap)
	if !a.Paused || !strings.Contains(a.Holder, "ann") || !strings.Contains(a.Holder, "moving house") || a.Left <= 0 {
		r.Fatalf("a claim of a job that ann paused, moving house, is answered overlap: paused %v, holder %q, left %v", a.Paused, a.Holder, a.Left)
	}
}
