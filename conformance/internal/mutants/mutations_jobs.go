package mutants

import (
	"context"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// jobMutants have bugs in the recall of jobs, in pauses, or in the choice of the clock.
var jobMutants = []mutantSpec{
	{
		name:        "jobs-at-most-100",
		description: "recall of jobs stops after a hundred jobs",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "recall/many-jobs",
		mutate: after(func(c *jobs) {
			if len(c.answer.Jobs) > 100 {
				c.answer.Jobs = c.answer.Jobs[:100]
				c.answer.Next = ""
			}
		}),
	},
	{
		name:        "jobs-at-most-1000",
		description: "recall of jobs has a limit of a thousand rows",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "recall/many-jobs",
		mutate:      after(func(c *jobs) { c.answer.Jobs = first(1000, c.answer.Jobs) }),
	},
	{
		name:        "open-at-most-1000",
		description: "the filter by open slot has a limit of a thousand rows",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "recall/open-slot",
		mutate:      after(func(c *jobs) { c.answer.Open = first(1000, c.answer.Open) }),
	},
	{
		name:        "jobs-one-page",
		description: "recall of jobs never returns a next page",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "recall/many-jobs",
		mutate:      after(func(c *jobs) { c.answer.Next = "" }),
	},
	{
		name:        "jobs-page-ignored",
		description: "recall of jobs always returns the first page",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/many-jobs",
		mutate:      before(func(c *jobs) { c.req.Page = "" }),
	},
	{
		name:        "jobs-few-names",
		description: "recall of jobs reads only the first thousand names",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/many-jobs",
		mutate:      before(func(c *jobs) { c.req.Jobs = first(1000, c.req.Jobs) }),
	},
	{
		name:        "open-only-stored",
		description: "the filter by open slot omits jobs that never ran",
		kinds:       both,
		breaks:      "R-RECALL-3",
		check:       "recall/open-slot",
		mutate:      omitOpen(func(j store.JobState, _ int64) bool { return !j.Granted }),
	},
	{
		name:        "open-without-older",
		description: "the filter by open slot omits jobs with an older slot",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/open-slot",
		mutate:      omitOpen(func(j store.JobState, slot int64) bool { return j.Granted && j.Newest < slot }),
	},
	{
		name:        "open-without-newer",
		description: "the filter by open slot omits jobs with a newer slot",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "recall/open-slot",
		mutate:      omitOpen(func(j store.JobState, slot int64) bool { return j.Granted && j.Newest > slot }),
	},
	{
		name:        "schedule-truncated",
		description: "a schedule is truncated to 255 bytes",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "explore/rules",
		mutate:      before(func(c *claim) { c.req.Schedule = truncate(c.req.Schedule, 255) }),
	},

	{
		name:        "jobs-without-pause",
		description: "recall of jobs never reports a pause",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "pause/recalled",
		mutate:      hidePauses(func(*jobs, store.Pause) bool { return true }),
	},
	{
		name:        "job-pages-without-pause",
		description: "recall of jobs reports a pause only if the job is named",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "pause/recalled",
		mutate:      hidePauses(func(c *jobs, _ store.Pause) bool { return len(c.req.Jobs) == 0 }),
	},
	{
		name:        "ended-pause-deleted",
		description: "a pause is deleted when it ends",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "pause/recalled",
		mutate:      hidePauses(func(c *jobs, p store.Pause) bool { return !p.Stands(c.answer.Now) }),
	},
	{
		name:        "jobs-only-granted",
		description: "recall of jobs omits a paused job that never ran",
		kinds:       lease,
		breaks:      "R-RECALL-3",
		check:       "pause/recalled",
		mutate: after(func(c *jobs) {
			c.answer.Jobs = slices.DeleteFunc(c.answer.Jobs, func(j store.JobState) bool { return !j.Granted })
		}),
	},
	{
		name:        "pause-reason-truncated",
		description: "the reason for a pause is truncated to 255 bytes",
		kinds:       lease,
		breaks:      "R-PAUSE-3",
		check:       "pause/recalled",
		mutate:      before(func(c *pause) { c.req.Why = truncate(c.req.Why, 255) }),
	},
	{
		name:        "pause-checked-first",
		description: "the pause is checked before the other rules",
		kinds:       lease,
		breaks:      "R-PAUSE-1",
		check:       "explore/rules",
		mutate: after(func(c *claim) {
			if p := c.pauseOf(c.req.Job); p.Stands(c.answer.Now) {
				refuseAsPaused(c, p)
			}
		}),
	},
	{
		name:        "pause-lost-at-restart",
		description: "pauses are lost when the server restarts",
		kinds:       lease,
		breaks:      "R-PAUSE-3",
		check:       "pause/restart",
		mutate: func(r *rig) {
			var resume []func()
			r.with(after(func(c *pause) {
				resume = append(resume, func() {
					store.SetPause(context.Background(), c.good, store.PauseRequest{Job: c.req.Job, By: "nobody"})
				})
			}))
			r.Crash = func() {
				for _, f := range resume {
					f()
				}
			}
		},
	},
	{
		name:        "pause-returns",
		description: "an ended pause is active again if the clock goes back before its end",
		kinds:       lease,
		breaks:      "R-PAUSE-3",
		check:       "pause/clock-back",
		mutate: after(func(c *claim) {
			if p := c.pauseOf(c.req.Job); c.answer.Now < p.Until {
				refuseAsPaused(c, p)
			}
		}),
	},

	{
		name:        "local-clock-only",
		description: "the plugin evaluates and reports its own time, and never reads the store's clock",
		kinds:       lease,
		breaks:      "R-LEASE-7",
		check:       "clock/set",
		mutate:      func(r *rig) { r.options.Now = time.Now },
	},
}

// hidePauses removes the pauses for which hide returns true from the recall of jobs.
func hidePauses(hide func(*jobs, store.Pause) bool) mutation {
	return after(func(c *jobs) {
		for i, j := range c.answer.Jobs {
			if hide(c, j.Pause) {
				c.answer.Jobs[i].Pause = store.Pause{}
			}
		}
	})
}

// omitOpen removes the jobs for which omit returns true from a filtered recall of jobs.
func omitOpen(omit func(j store.JobState, openSlot int64) bool) mutation {
	return after(func(c *jobs) {
		c.answer.Open = slices.DeleteFunc(c.answer.Open, func(job string) bool { return omit(c.stateOf(job), c.req.OpenSlot) })
	})
}

// pauseOf returns the job's last pause in the underlying store, or the zero value.
func (c *call[Q, A]) pauseOf(job string) store.Pause { return c.stateOf(job).Pause }

// stateOf returns the job's state in the underlying store, or the zero value.
func (c *call[Q, A]) stateOf(job string) store.JobState {
	a, _ := store.Jobs(c.ctx, c.good, store.JobsRequest{Jobs: []string{job}})
	if len(a.Jobs) == 0 {
		return store.JobState{}
	}
	return a.Jobs[0]
}

// refuseAsPaused replaces the response by the verdict for a paused job.
func refuseAsPaused(c *claim, p store.Pause) {
	now := c.answer.Now
	c.answer = store.ClaimAnswer{
		Verdict: store.VerdictOverlap,
		Paused:  true,
		Slot:    c.req.Slot,
		Holder:  p.String(),
		Left:    p.Left(now),
		Now:     now,
	}
}
