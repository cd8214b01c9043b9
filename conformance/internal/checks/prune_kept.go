package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// pruneKeptChecks tests which jobs Prune must keep.
var pruneKeptChecks = only(promise.Lease, []kit.Check{{
	ID:       "prune/in-use",
	Promises: []string{"R-PRUNE-1"},
	Says: "a request of the maximum size has jobs that are running, handed over, paused or recent, or several of these: " +
		"each is kept unchanged with the first reason that applies, and the last job of the request is deleted",
	Causes: "only a live lease counts as unfinished; the pause of a job that never ran is not read; " +
		"the reasons are checked in another order; one kept job rolls back the batch; the results are in name order",
	Needs: kit.NeedPauses,
	Do: func(r *kit.Run) {
		c := openPrune(r, 1)[0]
		running := r.Job("running")
		handedOver := r.Job("handed over")
		paused := r.Job("paused")
		neverRan := r.Job("never ran")
		idle := r.Job("idle")

		held := c.Win(r.Ask(running, 0, "a"))
		released := handOver(c, r.Ask(handedOver, 0, "a"))
		ended := complete(c, r.Ask(idle, 0, "a"))
		before := pruneTime(r, c, held, released, ended)
		recent := complete(c, r.Ask(paused, 0, "a"))
		for _, job := range []string{handedOver, paused, neverRan} {
			c.Pause(pauseRequest(job, store.Forever))
		}

		jobs := withRecords(r, c, pruneOf(before, running, handedOver, paused, neverRan, idle)).Jobs
		kept, last := jobs[:4], jobs[4]
		padding := unknownJobs(r, store.MaxPruneJobs-len(jobs))
		req := store.PruneRequest{Before: before, Jobs: slices.Concat(kept, padding, []store.PruneJob{last})}
		wantPrune(r, c, req, store.KeepUnfinished, store.KeepUnfinished, store.KeepPaused, store.KeepPaused)

		wantNoTrace(r, c, last)
		for _, j := range kept {
			wantRecordKept(r, c, j)
		}

		wantOnlyAttempt(r, c, recent)
		wantPaused(r, c, r.Ask(paused, 1, "b"))
		wantPaused(r, c, r.Ask(neverRan, 1, "b"))

		c.Record(held, store.OutcomeSuccess, "")
		c.Pause(store.PauseRequest{Job: handedOver, By: "bob"})
		complete(c, released.Next("b"))

		// A limit on the query for unfinished runs shows only if every job of the request has one.
		c, jobName := openIsolated(r)
		grants := make([]kit.Grant, store.MaxPruneJobs)
		names := make([]string, store.MaxPruneJobs)
		inWaves(r, "grants", len(names), func(i int) {
			names[i] = jobName(fmt.Sprint("running ", i))
			grants[i] = c.Win(r.Ask(names[i], 0, "a"))
		})

		req = pruneOf(pruneTime(r, c, grants...), names...)
		allUnfinished := slices.Repeat([]store.KeepReason{store.KeepUnfinished}, len(names))
		wantPrune(r, c, req, allUnfinished...)
	},
}, {
	ID:       "prune/recent",
	Promises: []string{"R-PRUNE-1"},
	Says: "one job's token is above its slot, and another's slot is above its token: " +
		"each is kept if Before equals the greater value, and deleted if Before is 1 ms later",
	Causes: "only the slot or only the token is compared; the comparison is off by one; the end of the last run is compared",
	Do: func(r *kit.Run) {
		c := openPrune(r, 1)[0]
		for i, slot := range []int64{r.Slot(0), storeNow(r, c) + 500} {
			claim := with(r.Ask(r.Job(fmt.Sprint(i)), 0, "a"), at(slot))
			claim.MaxEarly = time.Minute
			g := complete(c, claim)
			req := withRecords(r, c, pruneOf(pruneTime(r, c, g), claim.Job))

			wantPrune(r, c, store.PruneRequest{Before: req.Before - 1, Jobs: req.Jobs}, store.KeepRecent)
			wantIntact(r, c, g, req.Jobs[0])

			wantPrune(r, c, req)
			wantNoTrace(r, c, req.Jobs[0])
		}
	},
}, {
	ID:       "prune/record",
	Promises: []string{"R-PRUNE-2"},
	Says: "a job is kept if its control record differs from the request's in only the version or only the value, " +
		"even if the job never ran; " +
		"a record that does not exist keeps no job, and a request without a record deletes none",
	Causes: "only the version is compared, although versions start again after a deletion; " +
		"values are compared as JSON; the job is deleted before the record is compared",
	Do: func(r *kit.Run) {
		c := openPrune(r, 1)[0]
		c.RequireControl(readOf(r.Job("probe")))

		// Each job is named for the way in which its record in the request differs from the stored one.
		const version, value, missing, omitted, neverRan = 0, 1, 2, 3, 4 // indexes of the jobs
		names := []string{r.Job("version"), r.Job("value"), r.Job("missing"), r.Job("omitted"), r.Job("never ran")}
		grants := make([]kit.Grant, len(names)-1) // of all jobs but neverRan
		r.Parallel(len(grants), func(i int) { grants[i] = complete(c, r.Ask(names[i], 0, "a")) })
		req := withRecords(r, c, pruneOf(pruneTime(r, c, grants...), names...))

		stored := slices.Clone(req.Jobs)
		stored[version].Record = mustWrite(r, c, stored[version].Record)[0]
		req.Jobs[value].Record.Value += " "
		req.Jobs[missing].Record.Key += " missing"
		req.Jobs[omitted].Record = store.ControlRecord{}
		req.Jobs[neverRan].Record.Value = `"deleted earlier"`

		wantPrune(r, c, req, store.KeepRecordChanged, store.KeepRecordChanged, pruned, pruned, store.KeepRecordChanged)
		wantIntact(r, c, grants[version], stored[version])
		wantIntact(r, c, grants[value], stored[value])
		wantNoTrace(r, c, req.Jobs[missing])
		wantNoTrace(r, c, req.Jobs[omitted])
		for _, j := range stored[missing:] {
			wantRecordKept(r, c, j)
		}
	},
}, {
	ID:       "prune/race-claim",
	Promises: []string{"R-PRUNE-1", "R-PRUNE-4"},
	Says: "one process prunes a job while another claims it: " +
		"the run is granted with a greater token, stays in the history, and can be finished",
	Causes: "the job is checked and deleted in separate steps; " +
		"a claim that waited for the job's lock does not notice the deletion; the clean-up deletes the new attempt",
	Do: func(r *kit.Run) {
		racePrune(r, store.KeepUnfinished, func(c *kit.Client, old kit.Grant, _ store.PruneJob) func() {
			g := c.Win(r.Ask(old.Req.Job, 1, "b"))
			return func() {
				wantGreaterToken(r, old, g)
				wantHolder(r, c.Unfinished(g.Req.Job), g)
				c.Record(g, store.OutcomeSuccess, "")
				wantAttempt(r, c, g, store.StatusSuccess, notHandedOver)
			}
		})
	},
}, {
	ID:       "prune/race-pause",
	Promises: []string{"R-PRUNE-1"},
	Says:     "one process prunes a job while another pauses it: the job is paused afterwards",
	Causes:   "the pause is checked and deleted in separate steps; a pause does not take the job's lock",
	Needs:    kit.NeedPauses,
	Do: func(r *kit.Run) {
		racePrune(r, store.KeepPaused, func(c *kit.Client, _ kit.Grant, j store.PruneJob) func() {
			c.Pause(pauseRequest(j.Job, store.Forever))
			return func() { wantPaused(r, c, r.Ask(j.Job, 1, "b")) }
		})
	},
}, {
	ID:       "prune/race-record",
	Promises: []string{"R-PRUNE-2"},
	Says: "one process prunes a job while another updates its control record: " +
		"either the update is written and stays, or it conflicts and the record is deleted",
	Causes: "the record is compared and deleted in separate steps",
	Do: func(r *kit.Run) {
		openControl(r, 1)
		racePrune(r, store.KeepRecordChanged, func(c *kit.Client, _ kit.Grant, j store.PruneJob) func() {
			update := []store.ControlRecord{{Key: j.Record.Key, Value: `"updated"`, Version: j.Record.Version}}
			if c.PutControl(store.PutControlRequest{Records: update}).Written[0] {
				return func() { wantRecords(r, c, "after an update that was concurrent with a prune", afterWrite(update)) }
			}
			return func() { wantNoTrace(r, c, j) }
		})
	},
}})

// racePrune prunes several finished jobs, one at a time, and calls write concurrently with each
// prune. The job must be pruned, or kept for the given reason. The function that write returns is
// called after the prune, to verify the state.
func racePrune(r *kit.Run, reason store.KeepReason, write func(c *kit.Client, old kit.Grant, j store.PruneJob) (verify func())) {
	// The write starts this much later than the prune, so that it meets different steps of the prune.
	delays := []time.Duration{
		0, 0, 250 * time.Microsecond, 500 * time.Microsecond,
		time.Millisecond, 2 * time.Millisecond, 4 * time.Millisecond, 8 * time.Millisecond,
	}

	procs := openPrune(r, 2)
	names := make([]string, len(delays))
	grants := make([]kit.Grant, len(delays))
	r.Parallel(len(delays), func(i int) {
		names[i] = r.Job(fmt.Sprint(i))
		grants[i] = complete(procs[1], r.Ask(names[i], 0, "a"))
	})
	req := withRecords(r, procs[1], pruneOf(pruneTime(r, procs[0], grants...), names...))

	for i, j := range req.Jobs {
		var verify func()
		concurrently(r, func() {
			got := procs[0].Prune(store.PruneRequest{Before: req.Before, Jobs: []store.PruneJob{j}}).Kept[0]
			if got != pruned && got != reason {
				r.Fatalf("prune of job %q during a write: want the result %q or %q, got %q", j.Job, pruned, reason, got)
			}
		}, func() {
			r.Sleep(delays[i])
			verify = write(procs[1], grants[i], j)
		})
		verify()
	}
}
