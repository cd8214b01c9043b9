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

// look brings the rows up to date, and returns them in the order of their names.
func (h *handler) look(r *http.Request) (look, []*row) {
	l := h.watcher.fresh(r.Context(), h.due)
	h.mu.Lock()
	defer h.mu.Unlock()
	now := l.clock(time.Now())
	if h.of == l.changes && h.rows != nil && now-h.made < pace.Milliseconds() {
		return l, h.rows
	}
	here := map[string]*core.JobStatus{}
	for _, j := range h.service.Jobs() {
		here[j.Name] = &j
	}
	h.of, h.made = l.changes, now
	h.rows = h.rowsOf(now, here)
	return l, h.rows
}

// rowsOf makes the rows of all jobs that the store or this instance has.
func (h *handler) rowsOf(now int64, here map[string]*core.JobStatus) []*row {
	h.watcher.mu.Lock()
	lease := h.watcher.seen.desc.Kind == store.KindLease
	rows := make([]*row, 0, len(h.watcher.jobs)+len(here))
	for name, state := range h.watcher.jobs {
		rows = append(rows, &row{Job: overview.Job{JobState: state, Now: now}, here: here[name]})
		delete(here, name)
	}
	h.watcher.mu.Unlock()
	for name, j := range here { // they never ran
		rows = append(rows, &row{Job: overview.Job{JobState: store.JobState{Job: name, Schedule: j.Schedule}, Now: now}, here: j})
	}
	for _, r := range rows {
		h.plan(r, lease)
	}
	slices.SortFunc(rows, func(a, b *row) int { return strings.Compare(a.Name(), b.Name()) })
	for i, r := range rows {
		r.place, r.rank, r.next = i, r.matters(), store.MaxSlot
		if len(r.Next) > 0 {
			r.next = r.Next[0]
		}
	}
	return rows
}

// plan computes a row's next slots and its state. h is locked.
func (h *handler) plan(r *row, lease bool) {
	r.past = h.schedule(r.Schedule)
	if r.here != nil && r.here.Schedule != "" && r.here.Schedule != r.Schedule {
		if r.Schedule == "" { // the instance that ran it last did not tell
			r.past = h.schedule(r.here.Schedule)
		} else {
			r.replanned = true
		}
		r.Schedule = r.here.Schedule
	}
	r.schedule = h.schedule(r.Schedule)
	r.Plan(r.schedule)
	if r.here != nil && r.schedule == nil && !r.Paused() { // one of the service's own
		for _, at := range r.here.Next {
			r.Next = append(r.Next, at.UnixMilli())
		}
	}
	r.judge(lease)
}

// withHistory plans a row; where the store tells no more of the job than its history, by that.
func (h *handler) withHistory(r row, attempts []store.Attempt, lease bool) *row {
	if !r.Granted && len(attempts) > 0 {
		r.Granted, r.Last, r.Newest = true, attempts[0], attempts[0].Slot
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.plan(&r, lease)
	return &r
}

// schedule reads a schedule once: it takes the rules of a time zone from a file. h is locked.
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

// due names the jobs that may have changed since they were read: they run, or a slot has come
// that was not granted then.
func (h *handler) due() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var names []string
	for _, r := range h.rows {
		if len(names) == mostJobs {
			break
		}
		if r.Unfinished || r.MayRunNow(r.schedule) {
			names = append(names, r.Name())
		}
	}
	return names
}
