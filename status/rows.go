package status

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// currentRows refreshes the rows if necessary and returns them sorted by name.
func (h *handler) currentRows(r *http.Request) (refreshResult, []*row) {
	l := h.jobs.refreshIfDue(r.Context(), h.due)
	h.mu.Lock()
	defer h.mu.Unlock()
	now := l.clock(time.Now())
	if h.rowsVersion == l.version && h.rows != nil && now-h.rowsBuiltAt < refreshInterval.Milliseconds() {
		return l, h.rows
	}
	here := map[string]*core.JobStatus{}
	for _, j := range h.scheduler.Jobs() {
		here[j.Name] = &j
	}
	h.rowsVersion, h.rowsBuiltAt = l.version, now
	h.rows = h.buildRows(now, here)
	return l, h.rows
}

// buildRows builds a row for every job in the store or on this instance.
func (h *handler) buildRows(now int64, here map[string]*core.JobStatus) []*row {
	h.jobs.mu.Lock()
	lease := h.jobs.result.desc.Kind == store.KindLease
	rows := make([]*row, 0, len(h.jobs.jobs)+len(here))
	for name, state := range h.jobs.jobs {
		rows = append(rows, &row{Job: overview.Job{JobState: state, Now: now}, local: here[name]})
		delete(here, name)
	}
	h.jobs.mu.Unlock()
	for name, j := range here { // jobs that have never run
		rows = append(rows, &row{Job: overview.Job{JobState: store.JobState{Job: name, Schedule: j.Schedule}, Now: now}, local: j})
	}
	for _, r := range rows {
		h.plan(r, lease)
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

// plan computes a row's next slots and its state. The caller must hold h.mu.
func (h *handler) plan(r *row, lease bool) {
	r.lastSchedule = h.schedule(r.Schedule)
	if r.local != nil && r.local.Schedule != "" && r.local.Schedule != r.Schedule {
		if r.Schedule == "" { // the last run did not record its schedule
			r.lastSchedule = h.schedule(r.local.Schedule)
		} else {
			r.rescheduled = true
		}
		r.Schedule = r.local.Schedule
	}
	r.schedule = h.schedule(r.Schedule)
	r.Plan(r.schedule)
	if r.local != nil && r.schedule == nil && !r.Paused() { // a custom schedule, which only the scheduler can compute
		for _, at := range r.local.Next {
			r.Next = append(r.Next, at.UnixMilli())
		}
	}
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
	h.plan(&r, lease)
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

// due returns the jobs that may have changed since they were read: those with an unfinished run or
// with a due slot that was not yet granted.
func (h *handler) due() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var names []string
	for _, r := range h.rows {
		if len(names) == maxJobsPerRefresh {
			break
		}
		if r.Unfinished || r.MayRunNow(r.schedule) {
			names = append(names, r.Name())
		}
	}
	return names
}
