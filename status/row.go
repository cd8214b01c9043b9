package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// The states of a job, derived from its current or last run. They appear in JSON; displayLabel
// converts them for the HTML page.
const (
	stateRunning     = "running"
	stateStarted     = "began"   // may or may not still be running, because the store has no leases
	stateWaiting     = "waiting" // crashed or handed over, and not taken over yet
	stateFailed      = "failed"
	stateInterrupted = "interrupted"
	stateMissed      = "missed"
	statePaused      = "paused"
	stateSucceeded   = "success"
	stateNeverRan    = "never ran"
	stateUnknown     = "not known"
	stateInactive    = "gone" // no instance has run the job for inactiveAfter
)

// inactiveAfter is how long a job must have gone without a run before the page assumes that it was
// renamed or removed.
const inactiveAfter = 7 * 24 * time.Hour

// row is a job as the list shows it.
type row struct {
	overview.Job
	schedule     core.Schedule // nil if this program can't compute it
	lastSchedule core.Schedule // the schedule of the last run
	// rescheduled is true if this instance's schedule differs from that of the last run. Later
	// slots of the old schedule then do not count as missed.
	rescheduled bool
	// the job's status on this instance; nil if this instance does not have it
	local      *core.JobStatus
	unknownJob bool // neither the store nor this instance has a job with this name

	State string
	Why   string // why the job needs attention; empty if it does not
	When  int64  // when the state began, or the slot that was missed

	nameIndex, rank int   // sort keys by name and by priority, precomputed because each request sorts thousands of rows
	next            int64 // the next slot; [store.MaxSlot] if none is known
}

// Name is the job's name.
func (r *row) Name() string { return r.Job.Job }

// NeedsAttention reports whether the job has a problem that an operator should check.
func (r *row) NeedsAttention() bool { return r.Why != "" }

// classify sets State, Why and When from the job's current or last run.
func (r *row) classify(lease bool) {
	last := &r.Last
	r.When = cmp.Or(last.EndedAt, last.StartedAt, r.Newest)
	var missed int64
	if !r.rescheduled {
		missed = r.MissedLast(r.lastSchedule, lease)
	}
	endedManually := strings.HasPrefix(last.Error, store.StoppedBy) || strings.HasPrefix(last.Error, store.ClosedBy)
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
	case missed != 0:
		r.State, r.When = stateMissed, missed
		r.Why = "No instance ran the job when it was due, and none has run it since."
	case !r.Granted:
		r.State = stateNeverRan
	case last.Attempt == 0:
		r.State = stateUnknown
	case last.Status == store.StatusFailed:
		r.State, r.Why = stateFailed, cmp.Or(last.Error, "The run failed.")
	case last.Status == store.StatusInterrupted:
		r.State = stateInterrupted
		if !endedManually {
			r.Why = cmp.Or(last.Error, "The run was interrupted and not retried, because it had no attempts left or a newer slot ran first.")
		}
	default:
		r.State = stateSucceeded
	}
	if r.Paused() && r.State != stateRunning {
		r.State, r.Why = statePaused, "" // a paused job is already being attended to
	}
	if r.local == nil && r.Granted && r.schedule != nil && r.State == stateMissed && r.Now-r.Newest > inactiveAfter.Milliseconds() {
		r.State, r.Why, r.Next = stateInactive, "", nil
	}
}

// holes returns the slots that did not run.
func (r *row) holes(attempts []store.Attempt, lease bool) []overview.Hole {
	if r.lastSchedule == nil {
		return nil
	}
	holes := overview.Holes(r.lastSchedule, &r.JobState, attempts, lease, r.Now)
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

// sortOrders maps the query parameter "order" to a comparison function.
var sortOrders = map[string]func(a, b *row) int{
	"":     func(a, b *row) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.next, b.next)) },
	"name": func(a, b *row) int { return 0 },
	"next": func(a, b *row) int { return cmp.Compare(a.next, b.next) },
	"last": func(a, b *row) int { return cmp.Compare(b.Newest, a.Newest) },
}

// filter selects and sorts the jobs in the list.
type filter struct {
	Show  string // a key of [stateFilters]; "" shows all jobs
	Query string // words to search for in the name, schedule, instance and error
	Order string
}

// stateFilters maps the query parameter "show" to a predicate.
var stateFilters = map[string]func(*row) bool{
	"":     func(*row) bool { return true },
	"look": (*row).NeedsAttention,
	"running": func(r *row) bool {
		return r.State == stateRunning || r.State == stateStarted || r.State == stateWaiting && !r.NeedsAttention()
	},
	"paused": func(r *row) bool { return r.Paused() },
	"gone":   func(r *row) bool { return r.State == stateInactive },
}

// apply returns the rows that match the filter, in its sort order.
func (f filter) apply(rows []*row) []*row {
	show, words := stateFilters[f.Show], strings.Fields(strings.ToLower(f.Query))
	found := make([]*row, 0, len(rows))
	for _, r := range rows {
		if !show(r) {
			continue
		}
		text := ""
		if len(words) > 0 {
			text = strings.ToLower(r.Name() + "\n" + r.Schedule + "\n" + r.Last.Instance + "\n" + r.Last.Error)
		}
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(text, w) }) {
			found = append(found, r)
		}
	}
	by := sortOrders[f.Order]
	slices.SortFunc(found, func(a, b *row) int { return cmp.Or(by(a, b), cmp.Compare(a.nameIndex, b.nameIndex)) })
	return found
}
