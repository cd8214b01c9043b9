package status

import (
	"cmp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// row is a job as the list shows it.
type row struct {
	overview.Job
	overview.Condition
	Schedule       string        // the text of schedule: this instance's, or else the stored one
	schedule       core.Schedule // nil if this program can't compute it
	storedSchedule core.Schedule // the schedule of the definition, or else of the last run
	// rescheduled is true if this instance's schedule differs from storedSchedule. Later
	// slots of the old schedule then do not count as missed.
	rescheduled bool
	// the job's status on this instance; nil if this instance does not have it
	local      *core.JobStatus
	unknownJob bool // neither the store nor this instance has a job with this name
	needsRead  bool // the row shows an earlier time, because the job was read long ago
	isPaused   bool // the result of Paused, which each request needs for every row

	LastSuccess *lastSuccess // see [row.findLastSuccess]; nil in the rows that requests share
}

// Name is the job's name.
func (r *row) Name() string { return r.Job.Job }

// Window returns the job's start and end: the registered ones, or else this instance's.
func (r *row) Window() (w control.Window) {
	if r.Definition() != nil || r.local == nil {
		return r.Job.Window()
	}

	if !r.local.Start.IsZero() {
		w.Start = r.local.Start.UnixMilli()
	}
	if !r.local.End.IsZero() {
		w.End = r.local.End.UnixMilli()
	}
	return w
}

// StateLabel returns the text of the job's chip. It tells a crashed run, a handed-over run and an overdue
// slot apart, which all have the state waiting.
func (r *row) StateLabel() string {
	if r.State != overview.StateWaiting {
		return displayLabel(r.State)
	}
	if r.LacksRun() {
		return overview.Overdue
	}
	return r.Status()
}

// NeedsAttention reports whether the job has a problem that an operator should check.
func (r *row) NeedsAttention() bool { return r.Why != "" }

// Problem returns Why, shortened for the list of jobs.
func (r *row) Problem() string { return overview.ShortenError(withoutColors(r.Why), 240) }

// ShowsProblem reports whether the table shows Problem below the job's name. For a slot that did not
// run, the chip is enough.
func (r *row) ShowsProblem() bool { return r.Problem() != "" && !r.LacksRun() }

// ProblemOrigin returns "on web-1" or "triggered by kim" for the last run, or "" if the job's problem
// is a slot that did not run.
func (r *row) ProblemOrigin() string {
	last := r.Last
	switch {
	case r.LacksRun() || last.Instance == "":
		return ""
	case last.HandedOver && overview.IsUnstartedTrigger(last.Instance, last.ByHand, last.Attempt):
		return "triggered by " + instanceOf(last.Instance)
	}
	return "on " + instanceOf(last.Instance)
}

// PauseSummary returns the text that follows the chip "paused", such as "by kim: the relay is down". It
// prefers the pause by name, because the banner above the list shows a pause of all jobs.
func (r *row) PauseSummary() string {
	pause := cmp.Or(r.ActivePauses().ByName, r.ActivePause())
	text := strings.TrimPrefix(pause.String(), "paused ")
	return overview.Clip(text, 80)
}

// Stopping reports whether an unfinished run of the job has been cancelled.
func (r *row) Stopping() bool {
	return slices.ContainsFunc(r.Running, func(run store.UnfinishedRun) bool { return r.Cancellation(run.Slot) != nil })
}

// Labels returns the chips that accompany the job's state.
func (r *row) Labels() (labels []choice) {
	add := func(kind, text string, applies bool) {
		if applies {
			labels = append(labels, choice{Value: kind, Text: text})
		}
	}

	add(overview.StatePaused, "paused", r.Paused() && r.State != overview.StatePaused)
	add(overview.StateFailed, "blocked", r.Finding != nil && r.Finding.Cause == overview.Blocked)
	add(overview.StateFailed, "last run failed", r.EarlierFailure != nil && r.HidesResult())
	add(overview.StatePaused, "closed", r.CurrentClosure() != nil && !r.NeedsAttention())
	add(overview.StateWaiting, "slot waiting", r.Waiting != nil && r.Waiting.Obstacle != control.NoObstacle)
	add(overview.StateWaiting, "retry pending", r.Retry.At() != 0)
	add(overview.StateWaiting, "run requested", r.OpenRequest() != nil)
	add(overview.StateWaiting, "stopping", r.Stopping())
	return labels
}

// searchText returns the lower-case text in which the search looks for words.
func (r *row) searchText() string {
	parts := []string{r.Name(), r.Schedule, instanceOf(r.LastHolder), r.LastRun().Holder, r.Last.Error, r.State, r.StateLabel()}
	for _, label := range r.Labels() {
		parts = append(parts, label.Text)
	}
	if r.Failure != nil {
		parts = append(parts, r.Failure.Error)
	}
	if r.NeedsAttention() {
		parts = append(parts, "failing")
	}
	return strings.ToLower(strings.Join(parts, "\n"))
}

// holes returns the slots that did not run. If attempts does not reach the job's last run, because
// the history was not read or is outdated, it returns only the slots since that run. limit is how many
// attempts were requested.
func (r *row) holes(attempts []store.Attempt, limit int, lease bool) []overview.Hole {
	if len(attempts) == 0 || attempts[0].Slot < r.Newest {
		attempts = r.LastAttempts()
		limit = 0
	}

	holes := r.FindHoles(r.storedSchedule, attempts, limit, lease)
	if r.rescheduled {
		holes = slices.DeleteFunc(holes, func(h overview.Hole) bool { return h.Last > r.Newest })
	}
	return holes
}

// runsHere reports whether this instance runs the job.
func (r *row) runsHere() bool {
	return r.local != nil && slices.ContainsFunc(r.local.Runs, func(s core.RunStatus) bool { return s.Doing == core.Running })
}

// priority ranks jobs for the default order: failing first, then running, and inactive last.
func (r *row) priority() int {
	switch {
	case r.NeedsAttention():
		return 0
	case r.State == overview.StateRunning, r.State == overview.StateStarted, r.State == overview.StateWaiting:
		return 1
	case r.State == overview.StateInactive:
		return 3
	}
	return 2
}

// sortKey is a row's position in an order. Sorting the keys is much faster than sorting the rows, which
// are scattered in memory.
type sortKey struct{ first, second int64 }

// sortOrders maps the query parameter "order" to the key of a row. Rows with equal keys are sorted by name.
var sortOrders = map[string]func(*row) sortKey{
	"":     func(r *row) sortKey { return sortKey{first: int64(r.priority()), second: r.NextSlot()} },
	"name": func(r *row) sortKey { return sortKey{} },
	"next": func(r *row) sortKey { return sortKey{first: r.NextSlot()} },
	"last": func(r *row) sortKey { return sortKey{first: -r.Newest} },
}

// NextSlot returns the next slot, or [store.MaxSlot] if none is known.
func (r *row) NextSlot() int64 {
	if len(r.Next) == 0 {
		return store.MaxSlot
	}
	return r.Next[0]
}

// filter selects and sorts the jobs in the list.
type filter struct {
	Show  string // a key of [stateFilters]; "" shows all jobs
	Query string // words to search for in the name, status, schedule, instance and error
	Order string
}

// stateFilters maps the query parameter "show" to a predicate.
var stateFilters = map[string]func(*row) bool{
	"":     func(*row) bool { return true },
	"look": (*row).NeedsAttention,
	"running": func(r *row) bool {
		waitsNormally := r.State == overview.StateWaiting && !r.NeedsAttention()
		return r.State == overview.StateRunning || r.State == overview.StateStarted || waitsNormally
	},
	"paused": func(r *row) bool { return r.isPaused },
	"gone":   func(r *row) bool { return r.State == overview.StateInactive },
}

// apply returns the rows that match the filter, in its sort order. rows must be sorted by name.
func (f filter) apply(rows []*row) []*row {
	type match struct {
		sortKey
		index int
	}
	show := stateFilters[f.Show]
	keyOf := sortOrders[f.Order]
	words := strings.Fields(strings.ToLower(f.Query))

	var matches []match
	for i, r := range rows {
		if !show(r) {
			continue
		}

		text := ""
		if len(words) > 0 {
			text = r.searchText()
		}
		isMissing := func(word string) bool { return !strings.Contains(text, word) }
		if !slices.ContainsFunc(words, isMissing) {
			matches = append(matches, match{sortKey: keyOf(r), index: i})
		}
	}

	slices.SortFunc(matches, func(a, b match) int {
		return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.second, b.second), a.index-b.index)
	})

	found := make([]*row, len(matches))
	for i, m := range matches {
		found[i] = rows[m.index]
	}
	return found
}
