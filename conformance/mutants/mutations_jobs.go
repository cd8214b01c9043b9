package mutants

import (
	"context"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// jobMutants have bugs in the recall of jobs, in pauses, or in the choice of the clock.
var jobMutants = []mutantSpec{
	{"jobs-at-most-100", "recall of jobs stops after a hundred jobs", both, "R-RECALL-3", "recall/many-jobs",
		after(func(c *jobs) {
			if len(c.answer.Jobs) > 100 {
				c.answer.Jobs = c.answer.Jobs[:100]
				c.answer.Next = ""
			}
		})},
	{"jobs-at-most-1000", "recall of jobs has a limit of a thousand rows", both, "R-RECALL-3", "recall/many-jobs",
		after(func(c *jobs) { c.answer.Jobs = first(1000, c.answer.Jobs) })},
	{"open-at-most-1000", "the filter by open slot has a limit of a thousand rows", both, "R-RECALL-3", "recall/open-slot",
		after(func(c *jobs) { c.answer.Open = first(1000, c.answer.Open) })},
	{"jobs-one-page", "recall of jobs never returns a next page", both, "R-RECALL-3", "recall/many-jobs",
		after(func(c *jobs) { c.answer.Next = "" })},
	{"jobs-page-ignored", "recall of jobs always returns the first page", lease, "R-RECALL-3", "recall/many-jobs",
		before(func(c *jobs) { c.req.Page = "" })},
	{"jobs-few-names", "recall of jobs reads only the first thousand names", lease, "R-RECALL-3", "recall/many-jobs",
		before(func(c *jobs) { c.req.Jobs = first(1000, c.req.Jobs) })},
	{"open-only-stored", "the filter by open slot omits jobs that never ran", both, "R-RECALL-3", "recall/open-slot",
		omitOpen(func(j store.JobState, _ int64) bool { return !j.Granted })},
	{"open-without-older", "the filter by open slot omits jobs with an older slot", lease, "R-RECALL-3", "recall/open-slot",
		omitOpen(func(j store.JobState, slot int64) bool { return j.Granted && j.Newest < slot })},
	{"open-without-newer", "the filter by open slot omits jobs with a newer slot", lease, "R-RECALL-3", "recall/open-slot",
		omitOpen(func(j store.JobState, slot int64) bool { return j.Granted && j.Newest > slot })},
	{"schedule-truncated", "a schedule is truncated to 255 bytes", lease, "R-RECALL-3", "explore/rules",
		before(func(c *claim) { c.req.Schedule = truncate(c.req.Schedule, 255) })},

	{"jobs-without-pause", "recall of jobs never reports a pause", lease, "R-RECALL-3", "pause/recalled",
		hidePauses(func(*jobs, store.Pause) bool { return true })},
	{"job-pages-without-pause", "recall of jobs reports a pause only if the job is named", lease, "R-RECALL-3", "pause/recalled",
		hidePauses(func(c *jobs, _ store.Pause) bool { return len(c.req.Jobs) == 0 })},
	{"ended-pause-deleted", "a pause is deleted when it ends", lease, "R-RECALL-3", "pause/recalled",
		hidePauses(func(c *jobs, p store.Pause) bool { return !p.Stands(c.answer.Now) })},
	{"jobs-only-granted", "recall of jobs omits a paused job that never ran", lease, "R-RECALL-3", "pause/recalled",
		after(func(c *jobs) {
			c.answer.Jobs = slices.DeleteFunc(c.answer.Jobs, func(j store.JobState) bool { return !j.Granted })
		})},
	{"pause-reason-truncated", "the reason for a pause is truncated to 255 bytes", lease, "R-PAUSE-3", "pause/recalled",
		before(func(c *pause) { c.req.Why = truncate(c.req.Why, 255) })},
	{"pause-checked-first", "the pause is checked before the other rules", lease, "R-PAUSE-1", "explore/rules",
		after(func(c *claim) {
			if p := c.pauseOf(c.req.Job); p.Stands(c.answer.Now) {
				refuseAsPaused(c, p)
			}
		})},
	{"pause-lost-at-restart", "pauses are lost when the server restarts", lease, "R-PAUSE-3", "pause/restart",
		func(r *rig) {
			var resume []func()
			r.with(after(func(c *pause) {
				resume = append(resume, func() { store.SetPause(context.Background(), c.good, store.PauseRequest{Job: c.req.Job, By: "nobody"}) })
			}))
			r.Crash = func() {
				for _, f := range resume {
					f()
				}
			}
		}},
	{"pause-returns", "an ended pause is active again if the clock goes back before its end", lease, "R-PAUSE-3", "pause/clock-back",
		after(func(c *claim) {
			if p := c.pauseOf(c.req.Job); c.answer.Now < p.Until {
				refuseAsPaused(c, p)
			}
		})},

	{"local-clock-only", "the plugin evaluates and reports its own time, and never reads the store's clock", lease, "R-LEASE-7", "clock/set",
		func(r *rig) { r.options.Now = time.Now }},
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
	c.answer = store.ClaimAnswer{Verdict: store.VerdictOverlap, Paused: true, Slot: c.req.Slot, Holder: p.String(), Left: p.Left(now), Now: now}
}
