package checks

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// pauseStateChecks tests how a pause is stored, reported and ended.
var pauseStateChecks = only(promise.Lease, []kit.Check{{
	ID:       "pause/recalled",
	Promises: []string{"R-RECALL-3", "R-PAUSE-3"},
	Says: "recall of jobs, by name and in pages, " +
		"returns the pause with the longest name and reason, also for a job that never ran; " +
		"after the pause has ended and another slot was granted, recall still returns its start and end",
	Causes: "recall of jobs does not read the pause; only jobs with a grant are listed; " +
		"a column is too short; ending a pause or granting a slot deletes the pause",
	Needs: kit.NeedPauses | kit.NeedJobs,
	Do: func(r *kit.Run) {
		c, jobName := openIsolated(r)
		ran := complete(c, r.Ask(jobName("ran"), 0, "a")).Req.Job
		for _, job := range []string{ran, jobName("never ran")} {
			req := store.PauseRequest{
				Job:   job,
				Until: store.Forever,
				By:    padded("ann", store.MaxNameBytes, "."),
				Why:   padded("moving", store.MaxWhy, "."),
			}
			start := c.Pause(req).Now
			wantRecalledPause(r, c, job, "while the job is paused", store.Pause{From: start, Until: req.Until, By: req.By, Why: req.Why})

			ended := c.Pause(store.PauseRequest{Job: job, By: "bob"})
			if ended.Pause.From != start || !near(ended.Pause.Until, ended.Now) {
				r.Fatalf("an ended pause must keep its start and record its end: want From %d and Until %d, got %+v",
					start, ended.Now, ended.Pause)
			}

			complete(c, r.Ask(job, 1, "a"))
			wantRecalledPause(r, c, job, "after the pause ended and a slot was granted", ended.Pause)
		}
	},
}, {
	ID:       "pause/restart",
	Promises: []string{"R-PAUSE-3"},
	Says: "the store is killed and restarted: " +
		"paused jobs are still paused, including a job that never ran, and a job whose pause was ended is granted",
	Causes: "pauses are kept in a cache, a temporary table or an unlogged table; " +
		"a pause is acknowledged before it is durable",
	Needs: kit.NeedPauses | kit.NeedCrash,
	Limit: 3 * time.Minute,
	Alone: true,
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		server := r.Server()
		restart := once(func() { controlServer(r, "starting the store again", server.Again) })
		defer restart()

		ran := r.Job("ran")
		neverRan := r.Job("never ran")
		resumed := r.Job("resumed")
		complete(c, r.Ask(ran, 0, "a"))
		for _, job := range []string{resumed, ran, neverRan} {
			c.Pause(pauseRequest(job, store.Forever))
		}
		c.Pause(store.PauseRequest{Job: resumed, By: "bob"})

		controlServer(r, "killing the store", server.Crash)
		restart()
		awaitRecovery(r, c)

		// Use a new process, which cannot have cached the pauses.
		c = r.OpenOwn("new")
		wantPaused(r, c, r.Ask(ran, 1, "b"))
		wantPaused(r, c, r.Ask(neverRan, 1, "b"))
		complete(c, r.Ask(resumed, 1, "b"))
	},
}, {
	ID:       "pause/clock-back",
	Promises: []string{"R-PAUSE-3"},
	Says:     "a pause is ended, and the store's clock is then set back by an hour: the pause does not become active again",
	Causes:   "ending a pause only sets its end to the current time",
	Needs:    kit.NeedPauses | kit.NeedCrash | kit.NeedClock,
	Limit:    3 * time.Minute,
	Alone:    true,
	Do: func(r *kit.Run) {
		procs := r.Open(1)
		server := r.Server()
		job := r.Job("j")
		procs[0].Pause(pauseRequest(job, store.Forever))
		procs[0].Pause(store.PauseRequest{Job: job, By: "bob"})

		defer setClock(r, procs, server, r.Skew())
		setClock(r, procs, server, r.Skew()-time.Hour)
		complete(procs[0], r.Ask(job, 0, "a"))
	},
}})

// wantRecalledPause fails unless recall of jobs returns the pause, both by name and in pages.
func wantRecalledPause(r *kit.Run, c *kit.Client, job, when string, want store.Pause) {
	if got := c.Job(job).Pause; got != want {
		r.Fatalf("recall of job %q by name, %s: want the pause %+v, got %+v", job, when, want, got)
	}

	jobs := listJobs(r, c, store.MaxHistory)
	isListed := slices.ContainsFunc(jobs, func(j store.JobState) bool { return j.Job == job && j.Pause == want })
	if !isListed {
		r.Fatalf("recall of all jobs, %s: want job %q with the pause %+v, got %+v", when, job, want, jobs)
	}
}
