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

// What a job does, or how its last run went.
const (
	isRunning = "running"
	isBegan   = "began"   // and nobody knows if it still runs: the store keeps no leases
	isWaiting = "waiting" // crashed or handed over, and not taken over yet
	isFailed  = "failed"
	isBroken  = "interrupted"
	isMissed  = "missed"
	isPaused  = "paused"
	isFine    = "success"
	isNew     = "never ran"
	isUnknown = "not known"
	isGone    = "gone" // nobody has had it for long
)

// longGone is how long nobody has run a job that this page takes for renamed or removed.
const longGone = 7 * 24 * time.Hour

// row is a job as the list shows it.
type row struct {
	overview.Job
	schedule core.Schedule // nil if this program can't compute it
	past     core.Schedule // the one that the last run had
	// replanned: this instance has another schedule than the last run. What the old one would
	// have planned since then is not missed.
	replanned bool
	here      *core.JobStatus
	stranger  bool // neither the store nor this instance knows a job of this name

	State string
	Why   string // in a sentence what somebody should look at; empty if all is well
	When  int64  // since when, or of which slot

	place, rank int   // by name; by what matters. Thousands are sorted for each who looks
	next        int64 // the next slot; [store.MaxSlot] if none is known
}

// Name is the job's name.
func (r *row) Name() string { return r.Job.Job }

// Bad reports whether somebody should look at the job.
func (r *row) Bad() bool { return r.Why != "" }

// judge says what the job does, or how its last run went.
func (r *row) judge(lease bool) {
	last := &r.Last
	r.When = cmp.Or(last.EndedAt, last.StartedAt, r.Newest)
	var missed int64
	if !r.replanned {
		missed = r.MissedLast(r.past, lease)
	}
	byHand := strings.HasPrefix(last.Error, store.StoppedBy) || strings.HasPrefix(last.Error, store.ClosedBy)
	switch {
	case !lease && last.Status == store.StatusRunning && !r.runsHere():
		r.State = isBegan
	case last.Status == store.StatusRunning && (r.End == 0 || r.End > r.Now):
		r.State = isRunning
		r.When = cmp.Or(last.StartedAt, r.Newest)
	case lease && r.Unfinished && last.Status == store.StatusRunning:
		r.State, r.Why, r.When = isWaiting, "Its runner stopped renewing the lease; no instance has taken the run over yet.", r.End
	case lease && r.Unfinished && last.HandedOver:
		r.State = isWaiting
		switch late := r.Now-last.EndedAt > time.Minute.Milliseconds(); {
		case late && onlyAsked(last.Instance, last.ByHand, last.Attempt):
			r.Why = "Somebody asked for this run, and no instance has taken it: perhaps none that has the job is alive. To end the run, stop it."
		case late:
			r.Why = "Its runner handed the run over when it stopped; no instance has taken it yet."
		}
	case missed != 0:
		r.State, r.When = isMissed, missed
		r.Why = "No instance ran it when it was due, and none has since."
	case !r.Granted:
		r.State = isNew
	case last.Attempt == 0:
		r.State = isUnknown
	case last.Status == store.StatusFailed:
		r.State, r.Why = isFailed, cmp.Or(last.Error, "The run failed.")
	case last.Status == store.StatusInterrupted:
		r.State = isBroken
		if !byHand {
			r.Why = cmp.Or(last.Error, "The run was interrupted, and used all its attempts or a newer one ran first.")
		}
	default:
		r.State = isFine
	}
	if r.Paused() && r.State != isRunning {
		r.State, r.Why = isPaused, "" // whoever paused it knows
	}
	if r.here == nil && r.Granted && r.schedule != nil && r.State == isMissed && r.Now-r.Newest > longGone.Milliseconds() {
		r.State, r.Why, r.Next = isGone, "", nil
	}
}

// holes finds the slots that nobody ran.
func (r *row) holes(attempts []store.Attempt, lease bool) []overview.Hole {
	if r.past == nil {
		return nil
	}
	holes := overview.Holes(r.past, &r.JobState, attempts, lease, r.Now)
	if r.replanned {
		holes = slices.DeleteFunc(holes, func(h overview.Hole) bool { return h.Last > r.Newest })
	}
	return holes
}

// runsHere reports whether this instance runs the job.
func (r *row) runsHere() bool {
	return r.here != nil && slices.ContainsFunc(r.here.Runs, func(s core.RunStatus) bool { return s.Doing == core.Running })
}

// matters puts first what somebody should look at, then what runs.
func (r *row) matters() int {
	switch {
	case r.Bad():
		return 0
	case r.State == isRunning, r.State == isBegan, r.State == isWaiting:
		return 1
	case r.State == isGone:
		return 3
	}
	return 2
}

// order names the ways in which the list can be sorted.
var order = map[string]func(a, b *row) int{
	"":     func(a, b *row) int { return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.next, b.next)) },
	"name": func(a, b *row) int { return 0 },
	"next": func(a, b *row) int { return cmp.Compare(a.next, b.next) },
	"last": func(a, b *row) int { return cmp.Compare(b.Newest, a.Newest) },
}

// filter is what somebody wants to see of the list.
type filter struct {
	Show  string // all, or what [shows] names
	Query string // a part of the name, the schedule, the instance or the error
	Order string
}

// shows names what the list can be narrowed to.
var shows = map[string]func(*row) bool{
	"":     func(*row) bool { return true },
	"look": (*row).Bad,
	"running": func(r *row) bool {
		return r.State == isRunning || r.State == isBegan || r.State == isWaiting && !r.Bad()
	},
	"paused": func(r *row) bool { return r.Paused() },
	"gone":   func(r *row) bool { return r.State == isGone },
}

// of returns the rows that the filter lets through, in its order.
func (f filter) of(rows []*row) []*row {
	show, words := shows[f.Show], strings.Fields(strings.ToLower(f.Query))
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
	by := order[f.Order]
	slices.SortFunc(found, func(a, b *row) int { return cmp.Or(by(a, b), cmp.Compare(a.place, b.place)) })
	return found
}
