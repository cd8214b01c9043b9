package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// The states of a job, derived from its current or last run. They appear in JSON; displayLabel
// converts them for the HTML page.
const (
	stateRunning     = "running"
	stateStarted     = "began"   // may or may not still be running, because the store has no leases
	stateWaiting     = "waiting" // a crashed run, a handed-over run or an overdue slot needs an instance
	stateFailed      = "failed"
	stateInterrupted = "interrupted"
	stateMissed      = "missed"
	statePaused      = "paused"
	stateSucceeded   = "success"
	stateNeverRan    = "never ran"
	stateUnknown     = "not known"
	stateInactive    = "gone" // no instance has run the job for overview.InactiveAfter
)

// row is a job as the list shows it.
type row struct {
	overview.Job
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

	State    string
	Why      string // why the job needs attention; empty if it does not
	isPaused bool   // the result of Paused, which each request needs for every row
	When     int64  // when the state began, or the slot that is missed or overdue
	// EarlierFailure is the failed run that Why describes if the job is now paused or running again,
	// or if an older slot was run again since.
	EarlierFailure *overview.Result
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

// NeedsAttention reports whether the job has a problem that an operator should check.
func (r *row) NeedsAttention() bool { return r.Why != "" }

// Problem returns the first line of Why, shortened for the list of jobs.
func (r *row) Problem() string {
	line, _, _ := strings.Cut(strings.TrimSpace(r.Why), "\n")
	return overview.Clip(strings.TrimSpace(line), 160)
}

// Overdue reports whether a slot has waited for longer than MaxLate without an obstacle.
func (r *row) Overdue() bool { return r.Waiting != nil && r.Waiting.Overdue }

const (
	missedText  = "No instance ran the job when it was due, and none has run it since."
	overdueText = "The job is due, but no instance has started it. Check that an instance with the job is running and has free capacity."
)

// LacksRun reports whether the job needs attention because of a slot that did not run, and not
// because of its last run.
func (r *row) LacksRun() bool { return r.Why == missedText || r.Why == overdueText }

// classify sets State, Why and When from the job's current or last run.
func (r *row) classify(lease bool) {
	last := &r.Last
	r.Why, r.EarlierFailure, r.isPaused = "", nil, r.Paused()
	r.When = cmp.Or(last.EndedAt, last.StartedAt, r.Newest)
	switch {
	case !lease && last.Status == store.StatusRunning && !r.runsHere():
		r.State = stateStarted
	case last.Status == store.StatusRunning && (r.End == 0 || r.End > r.Now):
		r.State = stateRunning
		r.When = cmp.Or(last.StartedAt, r.Newest)
	case lease && r.Unfinished && last.Status == store.StatusRunning:
		r.State, r.Why, r.When = stateWaiting, "Its runner stopped renewing the lease; no instance has taken the run over yet.", r.End
	case lease && r.Unfinished && last.HandedOver:
		r.State = stateWaiting
		switch late := r.Now-last.EndedAt > time.Minute.Milliseconds(); {
		case late && isUnstartedTrigger(last.Instance, last.ByHand, last.Attempt):
			r.Why = "This run was triggered manually, but no instance has taken it. Check that an instance with the job is running. To end the run, stop it."
		case late:
			r.Why = "Its runner handed the run over when it stopped; no instance has taken it yet."
		}
	case r.Cancelled:
		r.State = stateInactive
	case r.Missed != 0:
		r.State, r.Why, r.When = stateMissed, missedText, r.Missed
	case r.Overdue():
		r.State, r.Why, r.When = stateWaiting, overdueText, r.Waiting.Slot
	case !r.Granted:
		r.State = stateNeverRan
	case last.Attempt == 0:
		r.State = stateUnknown
	case r.Failure != nil && r.Failure.Slot != last.Slot:
		r.keepFailure()
		r.State, r.When = stateFailed, cmp.Or(r.Failure.EndedAt, r.Failure.Slot)
		if r.Failure.Status == store.StatusInterrupted {
			r.State = stateInterrupted
		}
	case last.Status == store.StatusFailed:
		r.State, r.Why = stateFailed, failureText(last)
	case last.Status == store.StatusInterrupted:
		r.State, r.Why = stateInterrupted, failureText(last)
	default:
		r.State = stateSucceeded
	}
	if r.Paused() && r.State != stateRunning {
		r.State, r.Why = statePaused, ""
	}
	if r.State == statePaused || r.State == stateRunning {
		r.keepFailure()
		if r.Missed != 0 && r.IsOneOff() { // no later slot makes up for it
			r.Why, r.EarlierFailure = missedText, nil
		}
	}
	if r.State == stateMissed && r.isInactive() {
		r.State, r.Why, r.Next, r.Waiting = stateInactive, "", nil, nil
	}
	if request := r.LastRequest(); r.Why == "" && request != nil && r.neverRuns(request) {
		r.Why = "The manual run that " + request.Who + " requested did not start (" + overview.DescribeRequest(request, r.Now) + ")."
	}
}

// failureText returns why an attempt needs attention, or "" if it did not fail or was stopped on
// purpose.
func failureText(a *store.Attempt) string {
	switch {
	case !overview.IsFailure(*a):
		return ""
	case a.Status == store.StatusFailed:
		return cmp.Or(a.Error, "The run failed.")
	}
	return cmp.Or(a.Error, "The run was interrupted and not retried, because it had no attempts left or a newer slot ran first.")
}

// keepFailure sets EarlierFailure and Why if the job is failing.
func (r *row) keepFailure() {
	if r.Failure != nil {
		r.EarlierFailure, r.Why = r.Failure, failureText(&r.Failure.Attempt)
	}
}

// isInactive reports whether a job that has missed a slot was probably renamed or removed.
func (r *row) isInactive() bool {
	if r.local != nil || r.schedule == nil || r.IsOneOff() { // see overview.Job.Cancelled
		return false
	}
	since := r.Newest
	if r.Definition() != nil { // count from the first missed slot, so that a monthly job is flagged
		since = r.schedule.Next(store.Time(max(since, r.DueAfter()))).UnixMilli()
	}
	return r.Now-since > overview.InactiveAfter.Milliseconds()
}

// requestShownFor is how long the page shows what became of a closed request.
const requestShownFor = time.Hour

// neverRuns reports whether a recent request has expired or was refused, and the job has not run
// since the request was made.
func (r *row) neverRuns(request *control.Request) bool {
	state := control.Outcome(overview.RequestState(request, r.Now))
	return (state == control.Expired || state == control.Refused) && r.Last.StartedAt < request.ID && r.isRecent(request)
}

// isRecent reports whether a request is open or was closed within requestShownFor.
func (r *row) isRecent(request *control.Request) bool {
	return request.OpenAt(r.Now) || ms(r.Now-cmp.Or(request.ClosedAt, request.Expires)) < requestShownFor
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
	add(statePaused, "paused", r.Paused() && r.State != statePaused)
	add(stateFailed, "last run failed", r.EarlierFailure != nil && (r.State == statePaused || r.State == stateRunning))
	add(stateWaiting, "slot waiting", r.Waiting != nil && r.Waiting.Obstacle != control.NoObstacle)
	add(stateWaiting, "run requested", r.OpenRequest() != nil)
	add(stateWaiting, "stopping", r.Stopping())
	return labels
}

// searchText returns the lower-case text in which the search looks for words.
func (r *row) searchText() string {
	parts := []string{r.Name(), r.Schedule, r.Last.Instance, r.Last.Error, r.State, displayLabel(r.State)}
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
// the history was not read or is outdated, it returns only the slots since that run.
func (r *row) holes(attempts []store.Attempt, lease bool) []overview.Hole {
	limit := 2 * barsPerStrip // no page requests fewer attempts
	if len(attempts) == 0 || attempts[0].Slot < r.Newest {
		attempts, limit = r.LastAttempts(), 0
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
	case r.State == stateRunning, r.State == stateStarted, r.State == stateWaiting:
		return 1
	case r.State == stateInactive:
		return 3
	}
	return 2
}

// sortKey is a row's position in an order. Sorting the keys is much faster than sorting the rows, which
// are scattered in memory.
type sortKey struct{ first, second int64 }

// sortOrders maps the query parameter "order" to the key of a row. Rows with equal keys are sorted by name.
var sortOrders = map[string]func(*row) sortKey{
	"":     func(r *row) sortKey { return sortKey{int64(r.priority()), r.nextSlot()} },
	"name": func(r *row) sortKey { return sortKey{} },
	"next": func(r *row) sortKey { return sortKey{first: r.nextSlot()} },
	"last": func(r *row) sortKey { return sortKey{first: -r.Newest} },
}

// nextSlot returns the next slot, or [store.MaxSlot] if none is known.
func (r *row) nextSlot() int64 {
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
		return r.State == stateRunning || r.State == stateStarted || r.State == stateWaiting && !r.NeedsAttention()
	},
	"paused": func(r *row) bool { return r.isPaused },
	"gone":   func(r *row) bool { return r.State == stateInactive },
}

// apply returns the rows that match the filter, in its sort order. rows must be sorted by name.
func (f filter) apply(rows []*row) []*row {
	type match struct {
		sortKey
		index int
	}
	show, keyOf, words := stateFilters[f.Show], sortOrders[f.Order], strings.Fields(strings.ToLower(f.Query))
	var matches []match
	for i, r := range rows {
		if !show(r) {
			continue
		}
		text := ""
		if len(words) > 0 {
			text = r.searchText()
		}
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) }) {
			matches = append(matches, match{keyOf(r), i})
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
