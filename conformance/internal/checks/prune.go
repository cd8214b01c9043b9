package checks

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// pruneChecks tests what the optional verb Prune deletes.
var pruneChecks = only(promise.Lease, []kit.Check{{
	ID:       "prune/deletes",
	Promises: []string{"R-PRUNE-3", "R-DESCRIBE-2"},
	Says: "a job with several attempts and an ended pause, a job with only an expired pause, " +
		"and an unknown job are pruned twice: " +
		"no state, history, pause or control record remains, and a late finish or heartbeat does not restore them",
	Causes: "a table, key or index entry is not deleted; only the last attempt of a run is deleted; " +
		"an expired pause keeps the job; an unknown job is an error",
	Needs: kit.NeedPauses | kit.NeedJobs,
	Do: func(r *kit.Run) {
		openPrune(r, 1)
		c, jobName := openIsolated(r)
		ran, neverRan := jobName("ran"), jobName("never ran")
		expiry := c.Pause(pauseRequest(neverRan, storeNow(r, c)+100)).Pause.Until

		complete(c, r.Ask(ran, 0, "a"))
		complete(c, handOver(c, r.Ask(ran, 1, "a")).Next("b"))
		last := complete(c, r.Ask(ran, 2, "a"))
		c.Pause(pauseRequest(ran, store.Forever))
		c.Pause(store.PauseRequest{Job: ran, By: "bob"})
		awaitStoreTime(r, c, expiry)

		req := withRecords(r, c, pruneOf(pruneTime(r, c, last), ran, neverRan, jobName("unknown")))
		wantPrune(r, c, req)
		c.BeatLost(last.Beat(kit.Long), "after the job was pruned")
		c.FinishLost(last.End(store.OutcomeSuccess, ""), "after the job was pruned")

		listed := listJobs(r, c, store.MaxHistory)
		for _, j := range req.Jobs {
			wantNoTrace(r, c, j)
			if got := c.Job(j.Job); got != (store.JobState{}) {
				r.Fatalf("recall of the pruned job %q by name: want no job, got %+v", j.Job, got)
			}
			isListed := slices.ContainsFunc(listed, func(s store.JobState) bool { return s.Job == j.Job })
			if isListed {
				r.Fatalf("recall of all jobs: want no pruned job, got %q", j.Job)
			}
		}

		start := storeNow(r, c)
		again := c.Prune(req)
		end := storeNow(r, c)
		slack := kit.Slack.Milliseconds()
		hasStoreTime := again.Now >= start-slack && again.Now <= end+slack
		allPruned := slices.Max(again.Kept) == pruned // every reason to keep a job is greater
		if !allPruned || !hasStoreTime {
			r.Fatalf("repeated prune: want all jobs pruned, and the store's time between %d and %d, got %+v", start, end, again)
		}

		// The claim id of a pruned run is free for another job.
		reused := freshClaim(r)
		reused.ID = last.Req.ID
		complete(c, reused)
	},
}, {
	ID:       "prune/returns",
	Promises: []string{"R-PRUNE-4"},
	Says: "one process runs a job, another prunes it, and the first uses the name again: " +
		"the pruned slot is late, a new grant has a greater token and a history of its own, " +
		"the record starts at version 1, and a repetition of the prune deletes none of them",
	Causes: "a process caches the id, state or revision of a job; tokens start again; " +
		"the clean-up deletes attempts whose tokens are not below Before",
	Do: func(r *kit.Run) {
		procs := openPrune(r, 2)
		job := r.Job("j")
		old := complete(procs[0], r.Ask(job, 1, "a"))
		req := withRecords(r, procs[0], pruneOf(pruneTime(r, procs[0], old), job))
		wantPrune(r, procs[1], req)

		procs[0].Refused(with(r.Ask(job, 1, "a"), punctual), store.VerdictLate)
		wantNoTrace(r, procs[0], req.Jobs[0])

		// Only a store that has forgotten the job grants an older slot.
		g := complete(procs[0], r.Ask(job, 0, "a"))
		wantGreaterToken(r, old, g)

		returned := req.Jobs[0]
		if returned.Record.Key != "" {
			returned.Record = mustWrite(r, procs[0], store.ControlRecord{Key: returned.Record.Key, Value: `"returned"`})[0]
		}
		wantPrune(r, procs[1], req, store.KeepRecent)
		wantIntact(r, procs[1], g, returned)
	},
}, {
	ID:       "prune/neighbours",
	Promises: []string{"R-PRUNE-5", "R-NAME-2"},
	Says: "jobs are pruned whose names are prefixes or patterns of other names, " +
		"and that also exist in another namespace: the other jobs keep their state, history and control record",
	Causes: "a range of keys is deleted by a prefix without a terminator; " +
		"the name is used as a pattern; a statement lacks the namespace",
	Do: func(r *kit.Run) {
		openPrune(r, 1)

		// The namespace "p" with the job "2a" must differ from the namespace "p2" with the job "a".
		c := mustOpenNamespace(r, r.Namespace("p"))
		other := mustOpenNamespace(r, r.Namespace("p2"))
		names := []string{"a", "2a", "a%", "a*", "a_", "A", "a ", "ab", "a.1", "a/1", "a:1", "a\x00"}
		const deleted = 5 // the first names

		grants := make([]kit.Grant, len(names))
		r.Parallel(len(names), func(i int) { grants[i] = complete(c, r.Ask(names[i], 0, "a")) })
		foreign := complete(other, r.Ask("a", 0, "a"))
		before := pruneTime(r, c, append(grants, foreign)...)
		all := withRecords(r, c, pruneOf(before, names...)).Jobs
		foreignJob := withRecords(r, other, pruneOf(before, "a")).Jobs[0]

		wantPrune(r, c, store.PruneRequest{Before: before, Jobs: all[:deleted]})
		r.Parallel(len(names), func(i int) {
			if i < deleted {
				wantNoTrace(r, c, all[i])
			} else {
				wantIntact(r, c, grants[i], all[i])
			}
		})
		wantIntact(r, other, foreign, foreignJob)
	},
}, {
	ID:       "prune/invalid",
	Promises: []string{"R-PRUNE-6", "R-ERROR-1"},
	Says: "prunes with a time in the store's future, no time, no jobs, too many jobs, a repeated or empty name, " +
		"or an invalid record fail as invalid and delete nothing",
	Causes: "Before is not compared with the store's clock; a request is validated while it is applied",
	Do: func(r *kit.Run) {
		c := openPrune(r, 1)[0]
		job := r.Job("j")
		g := complete(c, r.Ask(job, 0, "a"))
		before := pruneTime(r, c, g)
		valid := withRecords(r, c, pruneOf(before, job)).Jobs
		plus := func(more ...store.PruneJob) store.PruneRequest {
			return store.PruneRequest{Before: before, Jobs: slices.Concat(valid, more)}
		}

		future := storeNow(r, c) + (10 * time.Minute).Milliseconds()
		for _, bad := range []struct {
			what string
			req  store.PruneRequest
		}{
			{"a time that is 10 minutes ahead of the store's", store.PruneRequest{Before: future, Jobs: valid}},
			{"no time", store.PruneRequest{Jobs: valid}},
			{"no jobs", pruneOf(before)},
			{"too many jobs", plus(unknownJobs(r, store.MaxPruneJobs)...)},
			{"a repeated job", plus(store.PruneJob{Job: job})},
			{"an empty name", plus(store.PruneJob{})},
			{"a record without a key", plus(store.PruneJob{Job: r.Job("other"), Record: store.ControlRecord{Value: "1", Version: 1}})},
		} {
			_, err := store.Prune(r.Context(), c.Store(), bad.req)
			if !errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrUnsupported) {
				r.Unexpected(err, "a prune with %s: want an error that wraps store.ErrInvalid, got %v", bad.what, err)
			}
		}

		wantIntact(r, c, g, valid[0])
	},
}})

// pruneSupportChecks tests which backends may implement Prune.
var pruneSupportChecks = []kit.Check{{
	ID:       "prune/unsupported",
	Promises: []string{"R-PRUNE-7", "R-ERROR-2"},
	Says: "a finished job is pruned: " +
		"a claim-only backend returns unsupported, and a backend that returns unsupported keeps the job",
	Causes: "a verb that is not implemented returns an empty response; " +
		"a claim-only strategy shares the code of a lease strategy",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		g := complete(c, r.Ask(r.Job("j"), 0, "a"))

		// Before is not above the slot, so a backend that can prune keeps the job too.
		_, err := store.Prune(r.Context(), c.Store(), pruneOf(g.Req.Slot, g.Req.Job))
		if !r.Leases() && !errors.Is(err, store.ErrUnsupported) {
			r.Unexpected(err, "Prune on a claim-only backend: want store.ErrUnsupported, got %v", err)
		}
		wantFinished(r, c, rivalClaim(r, g, "b"), store.StatusSuccess)
	},
}}

// unknownJobs returns n jobs that the store has never seen.
func unknownJobs(r *kit.Run, n int) []store.PruneJob {
	jobs := make([]store.PruneJob, n)
	for i := range jobs {
		jobs[i].Job = r.Job(fmt.Sprint("unknown-", i))
	}
	return jobs
}
