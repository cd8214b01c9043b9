package checks

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// pauseChecks tests paused jobs and manually triggered runs.
//
// r.Ask(job, i, instance) builds a claim of the job's i-th slot, and Grant.Next builds the claim of a
// takeover; neither sends it. The checks alternate between two processes, because a pause that one
// process sets must apply to the other.
var pauseChecks = only(promise.Lease, []kit.Check{{
	ID:       "pause/stops",
	Promises: []string{"R-PAUSE-1", "R-PAUSE-3"},
	Says: "while a job is paused, no process is granted a new slot or the takeover of a crashed or handed-over run: " +
		"claims return overlap, marked as paused, with who paused the job, the reason and the remaining time; " +
		"other jobs are unaffected; the same claims win after the pause is ended or expires",
	Causes: "the pause is checked only for first attempts; the pause is kept in one process; a refused claim leaves a record",
	Needs:  kit.NeedPauses,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")

		// Two jobs have a run that awaits a takeover: one after a crash, and one after a handover.
		crashed := crash(r, procs[0], r.Ask(job, 0, "a"), 1)
		released := handOver(procs[0], r.Ask(r.Job("given"), 0, "a"))
		before := procs[0].History(job)

		// Pause both jobs.
		for _, g := range []kit.Grant{crashed, released} {
			a := procs[1].Pause(pauseRequest(g.Req.Job, store.Forever))
			want := store.Pause{From: a.Now, Until: store.Forever, By: "ann", Why: "moving house"}
			if a.Pause != want {
				r.Fatalf("pausing a job indefinitely: want %+v, got %+v", want, a.Pause)
			}
		}

		// Takeovers and new slots are refused, but a third job is unaffected.
		takeovers := []store.ClaimRequest{crashed.Next("b"), released.Next("b")}
		for _, c := range procs {
			wantPaused(r, c, takeovers[0])
			wantPaused(r, c, takeovers[1])
			wantPaused(r, c, r.Ask(job, 1, "b"))
		}
		wantUntouched(r, procs[0], job, before, "claims that a pause refused")
		procs[0].Win(r.Ask(r.Job("other"), 0, "b"))

		// A request without Until ends the pause, and the same takeovers then win.
		for _, req := range takeovers {
			if a := procs[0].Pause(store.PauseRequest{Job: req.Job, By: "bob"}); a.Pause.Stands(a.Now) {
				r.Fatalf("after a request to end the pause: want no active pause, got %+v", a.Pause)
			}
			g := procs[1].Win(req)
			procs[0].Record(g, store.OutcomeSuccess, "")
		}

		// A pause with an end expires by itself.
		timed := r.Ask(job, 2, "b")
		until := procs[0].Unfinished(job).Now + r.Lease().Milliseconds()
		a := procs[0].Pause(pauseRequest(job, until))
		end := time.Now().Add(msSpan(a.Pause.Until-a.Now) + kit.Slack)

		// On a slow machine, the pause may already have expired.
		got := procs[1].Claim(timed)
		wonAfterExpiry := got.Verdict == store.VerdictWon && got.Now >= a.Pause.Until
		if !wonAfterExpiry {
			procs[1].Want(timed, got, store.VerdictOverlap)
			r.SleepUntil(end)
			procs[1].Win(timed)
		}
	},
}, {
	ID:       "pause/by-hand",
	Promises: []string{"R-PAUSE-2"},
	Says: "a manual run is granted while its job is paused, and so is its takeover; " +
		"recall and history mark the run as manual; the pause remains active",
	Causes: "the claim's ByHand flag is not stored with the run; the grant ends the pause",
	Needs:  kit.NeedPauses,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		procs[0].Pause(pauseRequest(job, store.Forever))

		// A manual run is granted despite the pause, and its holder crashes.
		req := r.Ask(job, 0, "bob")
		req.ByHand = true
		g := crash(r, procs[0], req, 1)
		if u := procs[1].Unfinished(job).Runs; len(u) != 1 || !u[0].ByHand {
			r.Fatalf("recall of a manual run: want one run with ByHand set, got %+v", u)
		}
		wantPaused(r, procs[1], r.Ask(job, 1, "a"))

		// The takeover does not set ByHand, so it wins only if the store has kept the flag with the run.
		next := g.Next("a")
		next.Lease = kit.Long
		next.ByHand = false
		complete(procs[1], next)
		for _, a := range procs[0].History(job) {
			if !a.ByHand {
				r.Fatalf("history of a manual run: want ByHand set on attempt %d, got %+v", a.Attempt, a)
			}
		}

		wantPaused(r, procs[0], r.Ask(job, 1, "a"))
	},
}, {
	ID:       "pause/runners",
	Promises: []string{"R-PAUSE-3"},
	Says: "a run that is held when its job is paused can still be renewed and finished by its holder; " +
		"the pause outlives the process that set it, keeps its start time when it is changed, " +
		"and can be set before the job's first grant; a pause and a concurrent finish both take effect",
	Causes: "heartbeats or finishes check the pause; the pause is stored with the job's last run, or in the plugin; " +
		causeUnlockedPause,
	Needs: kit.NeedPauses,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		g := procs[0].Win(r.Ask(job, 0, "a"))

		// The process that pauses the job exits.
		shortLived := r.OpenOwn("passing")
		first := shortLived.Pause(pauseRequest(job, store.Forever))
		r.Close(shortLived)

		// The holder can still repeat its claim and renew its lease.
		wantSameGrant(r, g, procs[0].Claim(g.Req))
		g = procs[0].Renew(g, 2*kit.Long)
		procs[1].Refused(g.Next("b"), store.VerdictRunning)

		// Change the end of the pause. Let the store's clock advance first, so that a new start would
		// differ.
		r.Sleep(kit.Slack)
		again := procs[1].Pause(pauseRequest(job, store.Forever-1))
		if again.Pause.From != first.Pause.From || again.Pause.Until != store.Forever-1 {
			r.Fatalf("changing a pause must keep its start: want From %d and Until %d, got %+v",
				first.Pause.From, store.Forever-1, again.Pause)
		}

		procs[0].Record(g, store.OutcomeSuccess, "")
		wantPaused(r, procs[1], r.Ask(job, 1, "b"))

		// A job can be paused before its first grant.
		unknown := r.Job("unknown")
		procs[0].Pause(pauseRequest(unknown, store.Forever))
		wantPaused(r, procs[1], r.Ask(unknown, 0, "a"))

		racePauses(r, procs[0], procs[1])
	},
}})

const causeUnlockedPause = "Pause reads the job's record and writes it back without the job's lock or a conditional write"

// racePauses pauses jobs while their runs finish, and fails if one write undoes the other.
func racePauses(r *kit.Run, holder, operator *kit.Client) {
	// A fast store gets more rounds, because the time between its read and its write is harder to hit.
	const minRounds, maxRounds = 24, 400
	end := time.Now().Add(2 * time.Second)
	span := claimSpan(r, holder, time.Microsecond)

	for round := 0; round < minRounds || (round < maxRounds && time.Now().Before(end)); round++ {
		g := holder.Win(freshClaim(r))
		job := g.Req.Job

		// The two calls take turns to start first, by up to the duration of a write.
		var delays [2]time.Duration
		delays[round%2] = span * time.Duration(round%minRounds/2) / (minRounds / 2)
		concurrently(r, func() {
			r.Sleep(delays[0])
			operator.Pause(pauseRequest(job, store.Forever))
		}, func() {
			r.Sleep(delays[1])
			holder.Record(g, store.OutcomeSuccess, "")
		})

		if runs := holder.Unfinished(job).Runs; len(runs) > 0 {
			r.Blame(causeUnlockedPause)
			r.Fatalf("a pause must not undo a concurrent finish that was recorded: want no unfinished run, got %+v", runs)
		}
		if a := holder.Claim(r.Ask(job, 1, "b")); !a.Paused {
			r.Blame(causeUnlockedPause)
			r.Fatalf("a finish must not undo a concurrent pause: want the next slot refused as paused, got %v", a.Verdict)
		}
	}
}

// pauseRequest returns the request with which the checks pause a job.
func pauseRequest(job string, until int64) store.PauseRequest {
	return store.PauseRequest{Job: job, Until: until, By: "ann", Why: "moving house"}
}

// wantPaused sends a claim and fails unless the response describes the pause from pauseRequest.
func wantPaused(r *kit.Run, c *kit.Client, req store.ClaimRequest) {
	a := c.Refused(req, store.VerdictOverlap)
	describesPause := strings.Contains(a.Holder, "ann") && strings.Contains(a.Holder, "moving house")
	if !a.Paused || !describesPause || a.Left <= 0 {
		r.Fatalf("claim of a paused job: want Paused, a Holder that contains \"ann\" and \"moving house\", and Left > 0; "+
			"got Paused %v, Holder %q, Left %v",
			a.Paused, a.Holder, a.Left)
	}
}
