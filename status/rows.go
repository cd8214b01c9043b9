package status

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// currentRows refreshes the rows if necessary and returns them sorted by name.
func (h *handler) currentRows(r *http.Request) (refreshResult, []*row) {
	l := h.jobs.refreshIfDue(r.Context(), h.due)
	now := l.asOf()
	cached := func() bool {
		return h.rowsVersion == l.version && h.rows != nil && ms(now-h.rowsAsOf).Abs() < refreshInterval
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if cached() {
		return l, h.rows
	}
	h.mu.Unlock() // the store is not called while the lock is held
	histories := h.historiesHidingFailures(r.Context(), l)
	h.mu.Lock()
	if !cached() {
		h.rowsVersion, h.rowsAsOf = l.version, now
		h.rows = h.buildRows(l, now, histories)
	}
	return l, h.rows
}

// historiesHidingFailures returns the recent attempts of the jobs whose state does not show whether
// they are failing, because their last run is unfinished or repeats an older slot.
func (h *handler) historiesHidingFailures(ctx context.Context, l refreshResult) map[string][]store.Attempt {
	if !l.desc.History || l.desc.Kind != store.KindLease {
		return nil
	}
	var states []*store.JobState
	h.jobs.mu.Lock()
	for _, state := range h.jobs.jobs {
		if j := (overview.Job{JobState: state, Namespace: l.namespace}); j.MayHideFailure() {
			states = append(states, new(state))
		}
	}
	h.jobs.mu.Unlock()
	slices.SortFunc(states, func(a, b *store.JobState) int { return strings.Compare(a.Job, b.Job) })
	return h.histories.recentAttempts(ctx, states[:min(len(states), maxCachedHistories/2)], 2*barsPerStrip)
}

// buildRows builds a row for every job that is in the store and not forgotten, or on this instance.
// The caller must hold h.mu.
func (h *handler) buildRows(l refreshResult, now int64, histories map[string][]store.Attempt) []*row {
	here := map[string]*core.JobStatus{}
	for _, j := range h.scheduler.Jobs() {
		here[j.Name] = &j
	}
	c := h.jobs
	c.mu.Lock()
	rows := make([]*row, 0, len(c.jobs)+len(here))
	add := func(state store.JobState) {
		j := overview.Job{JobState: state, Now: now, Running: c.running[state.Job], Record: c.records[state.Job].Value, Namespace: l.namespace}
		if local := here[state.Job]; local != nil || !j.Forgotten() {
			rows = append(rows, &row{Job: j, local: local})
		}
	}
	for _, state := range c.jobs {
		add(state)
	}
	for name, record := range c.records { // jobs that have never run
		if _, stored := c.jobs[name]; !stored && here[name] == nil && record.Value.Definition != nil {
			add(store.JobState{Job: name})
		}
	}
	for name := range here {
		if _, stored := c.jobs[name]; !stored {
			add(store.JobState{Job: name})
		}
	}
	c.mu.Unlock()
	for _, r := range rows {
		h.plan(r, histories[r.Name()], l.desc.Kind == store.KindLease)
	}
	slices.SortFunc(rows, func(a, b *row) int { return strings.Compare(a.Name(), b.Name()) })
	for i, r := range rows {
		r.nameIndex, r.rank, r.next = i, r.priority(), store.MaxSlot
		if len(r.Next) > 0 {
			r.next = r.Next[0]
		}
	}
	return rows
}

// plan computes a row's next slots and its state. attempts is the job's history, if it has been
// read. The caller must hold h.mu.
func (h *handler) plan(r *row, attempts []store.Attempt, lease bool) {
	r.Schedule = r.ScheduleText()
	r.storedSchedule = h.schedule(r.Schedule)
	if r.local != nil && r.local.Schedule != "" && r.local.Schedule != r.Schedule {
		if r.Schedule == "" { // neither a definition nor the last run recorded the schedule
			r.storedSchedule = h.schedule(r.local.Schedule)
		} else {
			r.rescheduled = true
		}
		r.Schedule = r.local.Schedule
	}
	r.storedSchedule = overview.Within(r.storedSchedule, r.Window())
	r.schedule = overview.Within(h.schedule(r.Schedule), r.Window())
	r.Plan(r.schedule)
	if r.local != nil && r.schedule == nil && !r.Paused() { // a custom schedule, which only the scheduler can compute
		for _, at := range r.local.Next {
			r.Next = append(r.Next, at.UnixMilli())
		}
	}
	due := r.storedSchedule
	if r.rescheduled {
		due = nil
	}
	r.CheckDue(due, lease)
	r.CheckHistory(due, attempts, lease)
	r.classify(lease)
}

// withHistory returns a planned copy of r. If the store has no state for the job, the state is
// derived from attempts.
func (h *handler) withHistory(r row, attempts []store.Attempt, lease bool) *row {
	if !r.Granted && len(attempts) > 0 {
		r.Granted, r.Last, r.Newest = true, attempts[0], attempts[0].Slot
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plan(&r, attempts, lease)
	return &r
}

// schedule parses a schedule and caches it, because loading a time zone reads a file. The caller
// must hold h.mu.
func (h *handler) schedule(text string) core.Schedule {
	s, known := h.schedules[text]
	if !known {
		if len(h.schedules) > 100_000 {
			clear(h.schedules)
		}
		s = overview.Schedule(text)
		h.schedules[text] = s
	}
	return s
}

// due returns the jobs that may have changed since they were read: those with an unfinished run,
// an open request or a slot that is about to be claimed.
func (h *handler) due() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var names []string
	for _, r := range h.rows {
		if len(names) == maxJobsPerRefresh {
			break
		}
		if r.Unfinished || r.OpenRequest() != nil || r.Waiting != nil && !r.Waiting.HeldByPause() && !r.Overdue() {
			names = append(names, r.Name())
		}
	}
	return names
}
