package mutants

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// pruned is the result for a job that a prune did not keep.
const pruned store.KeepReason = 0

// pruneMutants have bugs in the deletion of jobs.
var pruneMutants = []mutantSpec{
	{
		name:        "prune-reads-200-runs",
		description: "the query for unfinished runs has a limit of 200 rows",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/in-use",
		mutate: after(func(c *prune) {
			if len(c.answer.Kept) > 200 {
				clear(c.answer.Kept[200:])
			}
		}),
	},
	{
		name:        "prune-unfinished",
		description: "a job is pruned although it has an unfinished run",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/in-use",
		mutate:      ignoreReason(store.KeepUnfinished, func(*prune, store.PruneJob) bool { return true }),
	},
	{
		name:        "prune-paused",
		description: "the pause of a job that never ran does not prevent a prune",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/in-use",
		mutate:      ignoreReason(store.KeepPaused, func(c *prune, j store.PruneJob) bool { return !c.state(j.Job).Granted }),
	},
	{
		name:        "prune-sorted-results",
		description: "the results of a prune are in name order",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/in-use",
		mutate: before(func(c *prune) {
			c.req.Jobs = slices.SortedFunc(slices.Values(c.req.Jobs), func(a, b store.PruneJob) int {
				return cmp.Compare(a.Job, b.Job)
			})
		}),
	},
	{
		name:        "prune-ignores-token",
		description: "a prune compares only the newest slot with Before",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/recent",
		mutate: ignoreReason(store.KeepRecent, func(c *prune, j store.PruneJob) bool {
			return c.state(j.Job).Newest < c.req.Before
		}),
	},
	{
		name:        "prune-ignores-slot",
		description: "a prune compares only the last token with Before",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/recent",
		mutate: ignoreReason(store.KeepRecent, func(c *prune, j store.PruneJob) bool {
			return int64(c.state(j.Job).Last.Token) < c.req.Before
		}),
	},
	{
		name:        "prune-inclusive",
		description: "a job is pruned if its slot or token equals Before",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/recent",
		mutate:      before(func(c *prune) { c.req.Before++ }),
	},
	{
		name:        "prune-claim-unlocked",
		description: "a prune deletes a run that was granted after its check",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/race-claim",
		mutate:      checkThenDelete(store.KeepUnfinished),
	},
	{
		name:        "prune-pause-unlocked",
		description: "a prune deletes a pause that was set after its check",
		kinds:       lease,
		breaks:      "R-PRUNE-1",
		check:       "prune/race-pause",
		mutate:      checkThenDelete(store.KeepPaused),
	},

	{
		name:        "prune-record-unlocked",
		description: "a prune deletes a control record that was written after its check",
		kinds:       lease,
		breaks:      "R-PRUNE-2",
		check:       "prune/race-record",
		mutate:      checkThenDelete(store.KeepRecordChanged),
	},
	{
		name:        "prune-ignores-value",
		description: "a prune compares only the version of the control record",
		kinds:       lease,
		breaks:      "R-PRUNE-2",
		check:       "prune/record",
		mutate: ignoreReason(store.KeepRecordChanged, func(c *prune, j store.PruneJob) bool {
			return c.record(j.Record.Key).Version == j.Record.Version
		}),
	},
	{
		name:        "prune-ignores-version",
		description: "a prune compares only the value of the control record",
		kinds:       lease,
		breaks:      "R-PRUNE-2",
		check:       "prune/record",
		mutate: ignoreReason(store.KeepRecordChanged, func(c *prune, j store.PruneJob) bool {
			return c.record(j.Record.Key).Value == j.Record.Value
		}),
	},

	{
		name:        "prune-leaves-record",
		description: "a prune does not delete the control record",
		kinds:       lease,
		breaks:      "R-PRUNE-3",
		check:       "prune/deletes",
		mutate: before(func(c *prune) {
			c.req.Jobs = slices.Clone(c.req.Jobs)
			for i := range c.req.Jobs {
				c.req.Jobs[i].Record = store.ControlRecord{}
			}
		}),
	},
	{
		name:        "prune-leaves-history",
		description: "a prune does not delete the history",
		kinds:       lease,
		breaks:      "R-PRUNE-3",
		check:       "prune/deletes",
		mutate: func(r *rig) {
			left := map[string][]store.Attempt{}
			r.with(
				after(func(c *finish) { left[c.req.Job] = first(1, append(c.attempts(c.req.Job), left[c.req.Job]...)) }),
				after(func(c *history) {
					if len(c.answer.Attempts) == 0 {
						c.answer.Attempts = left[c.req.Job]
					}
				}))
		},
	},
	{
		name:        "prune-leaves-pause",
		description: "a prune does not delete a pause that has ended",
		kinds:       lease,
		breaks:      "R-PRUNE-3",
		check:       "prune/deletes",
		mutate: instead(func(c *prune) {
			job := c.req.Jobs[0].Job
			wasPaused := c.state(job).Pause != store.Pause{}
			c.send()
			if wasPaused {
				store.SetPause(c.ctx, c.good, store.PauseRequest{Job: job, Until: store.Forever, By: "ann"})
				store.SetPause(c.ctx, c.good, store.PauseRequest{Job: job, By: "ann"})
			}
		}),
	},

	{
		name:        "prune-cached-job",
		description: "a process refuses slots from its cache after another process has pruned the job",
		kinds:       lease,
		breaks:      "R-PRUNE-4",
		check:       "prune/returns",
		mutate: func(r *rig) {
			newest := map[*process]run{}
			r.with(on(store.VerdictWon, func(c *claim) {
				if cached := newest[c.by]; cached.job == c.req.Job && cached.slot > c.req.Slot {
					c.answer = store.ClaimAnswer{Verdict: store.VerdictSuperseded, Slot: cached.slot, Now: c.answer.Now}
					return
				}
				newest[c.by] = run{job: c.req.Job, slot: c.req.Slot}
			}))
		},
	},
	{
		name:        "prune-repeated",
		description: "a repeated prune deletes a job that has returned",
		kinds:       lease,
		breaks:      "R-PRUNE-4",
		check:       "prune/returns",
		mutate:      ignoreReason(store.KeepRecent, func(*prune, store.PruneJob) bool { return true }),
	},

	{
		name:        "prune-by-prefix",
		description: "a prune also deletes the jobs whose names begin with the name and a dot",
		kinds:       lease,
		breaks:      "R-PRUNE-5",
		check:       "prune/neighbours",
		mutate: after(func(c *prune) {
			all, _ := store.Jobs(c.ctx, c.good, store.JobsRequest{Limit: store.MaxHistory})
			for _, s := range all.Jobs {
				if strings.HasPrefix(s.Job, c.req.Jobs[0].Job+".") {
					store.Prune(c.ctx, c.good, store.PruneRequest{Before: c.req.Before, Jobs: []store.PruneJob{{Job: s.Job}}})
				}
			}
		}),
	},
	{
		name:        "prune-without-namespace",
		description: "a prune deletes the job in every namespace",
		kinds:       lease,
		breaks:      "R-NAME-2",
		check:       "prune/neighbours",
		mutate: func(r *rig) {
			used := map[store.Store]bool{}
			r.with(after(func(c *claim) { used[c.good] = true }))
			r.with(after(func(c *prune) {
				for s := range used {
					store.Prune(c.ctx, s, c.req)
				}
			}))
		},
	},

	{
		name:        "prune-future",
		description: "a prune accepts a time in the store's future",
		kinds:       lease,
		breaks:      "R-PRUNE-6",
		check:       "prune/invalid",
		mutate:      before(func(c *prune) { c.req.Before = min(c.req.Before, c.by.rig.options.Now().UnixMilli()) }),
	},
	{
		name:        "prune-validated-late",
		description: "the job that precedes an invalid job is pruned",
		kinds:       lease,
		breaks:      "R-ERROR-1",
		check:       "prune/invalid",
		mutate: before(func(c *prune) {
			store.Prune(c.ctx, c.good, store.PruneRequest{Before: c.req.Before, Jobs: first(1, c.req.Jobs)})
		}),
	},

	{
		name:        "prune-pretended",
		description: "a claim-only backend reports every job as pruned",
		kinds:       claimOnly,
		breaks:      "R-PRUNE-7",
		check:       "prune/unsupported",
		mutate:      instead(func(c *prune) { c.answer.Kept = make([]store.KeepReason, len(c.req.Jobs)) }),
	},
}

// state returns the job's state in the underlying store, or the zero value.
func (c *call[Q, A]) state(job string) store.JobState {
	a, _ := store.Jobs(c.ctx, c.good, store.JobsRequest{Jobs: []string{job}})
	if len(a.Jobs) == 0 {
		return store.JobState{}
	}
	return a.Jobs[0]
}

// ignoreReason deletes the jobs that were kept for the reason, if ignore returns true for them.
func ignoreReason(reason store.KeepReason, ignore func(*prune, store.PruneJob) bool) mutation {
	return instead(func(c *prune) {
		c.send()
		for i, kept := range c.answer.Kept {
			if kept == reason && ignore(c, c.req.Jobs[i]) {
				forcePrune(c, c.req.Jobs[i])
				c.answer.Kept[i] = pruned
			}
		}
	})
}

// checkThenDelete checks the first job of a prune, waits, and then deletes the job even if the
// reason has come to apply.
func checkThenDelete(reason store.KeepReason) mutation {
	return instead(func(c *prune) {
		j := c.req.Jobs[0]
		s := c.state(j.Job)
		passed := !s.Unfinished && s.Pause == store.Pause{} && c.record(j.Record.Key) == j.Record

		time.Sleep(5 * time.Millisecond)
		c.send()
		if c.err == nil && passed && c.answer.Kept[0] == reason {
			forcePrune(c, j)
			c.answer.Kept[0] = pruned
		}
	})
}

// forcePrune removes the reasons to keep a job, and then prunes the job.
func forcePrune(c *prune, j store.PruneJob) {
	for _, r := range c.runs(j.Job) {
		c.good.Finish(c.ctx, store.FinishRequest{Job: j.Job, Slot: r.Slot, Token: r.Token, Outcome: store.OutcomeInterrupted})
	}
	store.SetPause(c.ctx, c.good, store.PauseRequest{Job: j.Job, By: "nobody"})
	time.Sleep(2 * time.Millisecond) // the store's clock must pass the last token

	j.Record = c.record(j.Record.Key)
	store.Prune(c.ctx, c.good, store.PruneRequest{Before: c.by.rig.options.Now().UnixMilli(), Jobs: []store.PruneJob{j}})
}
