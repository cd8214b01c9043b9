package status

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// neededHistories returns the recent attempts of the jobs whose state does not show whether they need
// attention; see [overview.Job.DependsOnHistory].
func (h *handler) neededHistories(ctx context.Context, c *jobsCache) map[string][]store.Attempt {
	refresh := c.result
	if !refresh.desc.History {
		return nil
	}

	var jobs []*overview.Job
	now := refresh.asOf()
	for _, cached := range c.jobs {
		j := overview.Job{JobState: cached.JobState, Now: now, Namespace: refresh.namespace}
		if j.DependsOnHistory() {
			jobs = append(jobs, new(j))
		}
	}

	// A deeper read also serves the list's strips, but NATS needs a request for each attempt.
	minDepth := 2 * barsPerStrip
	if refresh.desc.Kind != store.KindLease {
		minDepth = overview.FewAttempts
	}

	slices.SortFunc(jobs, func(a, b *overview.Job) int { return strings.Compare(a.Job, b.Job) })
	return h.histories.recentAttempts(ctx, jobs[:min(len(jobs), maxCachedHistories/2)], minDepth)
}

// buildRows builds a row for every job that is in the store and not forgotten, or on this instance.
func (h *handler) buildRows(c *jobsCache, histories map[string][]store.Attempt) []*row {
	refresh := c.result
	now := refresh.asOf()

	local := h.local.all()
	localByName := make(map[string]*core.JobStatus, len(local))
	for i := range local {
		localByName[local[i].Name] = &local[i]
	}

	rows := make([]*row, 0, max(len(c.jobs), len(localByName)))
	schedules := overview.ScheduleCache{}
	lease := refresh.desc.Kind == store.KindLease
	add := func(state store.JobState, readAt int64) {
		j := overview.Job{
			JobState:  state,
			Now:       now,
			Running:   c.running[state.Job],
			Record:    c.records[state.Job].Value,
			Namespace: refresh.namespace,
		}
		if local := localByName[state.Job]; local != nil || !j.Forgotten() {
			r := &row{Job: j, local: local}
			r.planAsRead(readAt, schedules, histories[state.Job], lease)
			rows = append(rows, r)
		}
	}

	for _, j := range c.jobs {
		add(j.JobState, j.readAt)
	}
	for name, record := range c.records { // jobs that have never run
		if c.jobs[name] == nil && localByName[name] == nil && record.Value.Definition != nil {
			add(store.JobState{Job: name}, c.absentAt(name))
		}
	}
	for name := range localByName {
		if c.jobs[name] == nil {
			add(store.JobState{Job: name}, c.absentAt(name))
		}
	}

	slices.SortFunc(rows, func(a, b *row) int { return strings.Compare(a.Name(), b.Name()) })
	return rows
}

// planAsRead is like plan for a state that was read at the store's time readAt. A job that was read long
// ago may have run since. If such a job appears to need attention only now, it is shown as it was then.
func (r *row) planAsRead(readAt int64, schedules overview.ScheduleCache, attempts []store.Attempt, lease bool) {
	r.plan(schedules, attempts, lease)
	if ms(r.Now-readAt) < staleAfter || !r.NeedsAttention() {
		return
	}

	asRead := row{Job: r.Job, local: r.local, needsRead: true}
	asRead.Now = readAt
	asRead.plan(schedules, attempts, lease)
	if !asRead.NeedsAttention() {
		asRead.Next = r.Next
		*r = asRead
	}
}

// plan computes a row's next slots and its state. attempts is the job's history, if it has been
// read.
func (r *row) plan(schedules overview.ScheduleCache, attempts []store.Attempt, lease bool) {
	r.Schedule = r.ScheduleText()
	r.storedSchedule = schedules.Parse(r.Schedule)
	if r.local != nil && r.local.Schedule != "" && r.local.Schedule != r.Schedule {
		if r.Schedule == "" { // neither a definition nor the last run recorded the schedule
			r.storedSchedule = schedules.Parse(r.local.Schedule)
		} else {
			r.rescheduled = true
		}
		r.Schedule = r.local.Schedule
	}

	r.storedSchedule = overview.Within(r.storedSchedule, r.Window())
	r.schedule = overview.Within(schedules.Parse(r.Schedule), r.Window())
	r.Plan(r.schedule)
	if r.local != nil && r.schedule == nil && !r.Paused() { // a custom schedule, which only the scheduler can compute
		for _, at := range r.local.Next {
			r.Next = append(r.Next, at.UnixMilli())
		}
	}

	r.isPaused = r.Paused()
	r.Condition = r.Classify(r.evidence(attempts, lease))
}

// evidence returns what the row is classified by. The arguments are those of [row.plan].
func (r *row) evidence(attempts []store.Attempt, lease bool) overview.Evidence {
	due := r.storedSchedule
	if r.rescheduled {
		due = nil
	}
	return overview.Evidence{
		Schedule:  due,
		Attempts:  attempts,
		HasLeases: lease,
		IsLocal:   r.local != nil,
		RunsHere:  r.runsHere(),
	}
}

// withHistory returns a planned copy of r. If the store has no state for the job, the state is
// derived from attempts.
func (r row) withHistory(attempts []store.Attempt, lease bool) *row {
	if !r.Granted && len(attempts) > 0 {
		r.Granted = true
		r.Last = attempts[0]
		r.Newest = attempts[0].Slot
	}
	r.plan(overview.ScheduleCache{}, attempts, lease)
	return &r
}

// dueJobs returns the jobs that may have changed since they were read: those with an unfinished run,
// an open request, or a slot or a retry that is about to be claimed, or that may have been.
func dueJobs(rows []*row) (names []string) {
	for _, r := range rows {
		slotDue := r.Waiting != nil && !r.Waiting.HeldByPause() && !r.Overdue()
		retryDue := r.Retry != nil && r.Retry.IsDue
		mayStart := r.OpenRequest() != nil || slotDue || retryDue
		if r.needsRead || r.Unfinished || mayStart {
			names = append(names, r.Name())
		}
	}

	rand.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] }) // a refresh may read only some
	return names
}
