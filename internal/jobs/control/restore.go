package control

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// This file restores the namespace pause after a store has lost its data. See "A lost pause" in
// internal/jobs/operator/doc.go.

// MaxRestoredAge is how old an instance's copy of the record may be for its active pause to be restored.
// An operator may have ended the pause of an older copy.
const MaxRestoredAge = 2 * time.Minute

// AllJobs is the key in [Namespace.Resumed] that stands for all jobs.
const AllJobs = ""

// maxResumedSize bounds the bytes that [Namespace.Resumed] takes.
const maxResumedSize = store.MaxControlValue / 4

// Replaces reports whether the store has lost the record of which known is a copy, and now holds n.
func (n *Namespace) Replaces(known *Namespace) bool {
	isRegisteredAgain := known.RegisteredAt != 0 && n.RegisteredAt != known.RegisteredAt
	return isRegisteredAgain || (known.Pause.Exists() && !n.Pause.Exists())
}

// AcceptsLostPause reports whether the record is so new that an instance may still restore an active
// pause. An older record, such as one from a backup, does not show whether an operator has resumed.
func (n *Namespace) AcceptsLostPause(now int64) bool {
	return n.RegisteredAt == 0 || now-n.RegisteredAt < MaxRestoredAge.Milliseconds()
}

// RecordResume records that an operator has resumed jobs, or [AllJobs], and found no active namespace
// pause. It does nothing if no pause can be restored any more, or if the names do not fit.
func (n *Namespace) RecordResume(jobs []string, now int64) {
	if !n.AcceptsLostPause(now) {
		return
	}

	resumed := make(map[string]int64)
	maps.Copy(resumed, n.Resumed)
	for _, job := range jobs {
		resumed[job] = now
	}
	if encodedSize(resumed) <= maxResumedSize || slices.Contains(jobs, AllJobs) {
		n.Resumed = resumed
	}
}

// AbandonPause turns the pause into an earlier one that ended at the given time, so that restoring it
// pauses nothing and overrides no other instance's copy.
func (n *Namespace) AbandonPause(at int64) {
	n.Pauses = n.Pauses.With(Span{From: n.Pause.From, Until: min(n.Pause.Until, at)})
	n.Pause = NamespacePause{}
}

// RestorePause adds the pauses of known, a copy of the lost record, and reports whether n has changed.
// Of two versions of the pause, the one that an operator has changed last wins, so instances may restore
// their copies in any order. It modifies no map or slice in place.
func (n *Namespace) RestorePause(known *Namespace) (changed bool) {
	earlier := n.Pauses
	for _, span := range known.Pauses {
		n.Pauses = n.Pauses.With(span)
	}

	replaced := known.Pause
	if known.Pause.changedAt() > n.Pause.changedAt() && known.Pause.Exists() {
		replaced, n.Pause = n.Pause, known.Pause
		n.applyResumed()
		changed = true
	}

	// The slots that the other pause has skipped must not be caught up.
	if !n.Pauses.Contain(replaced.From) {
		n.Pauses = n.Pauses.With(Span{From: replaced.From, Until: min(replaced.Until, n.Pause.From)})
	}

	if slices.Equal(n.Pauses, earlier) {
		return changed
	}
	n.Pauses = slices.SortedFunc(slices.Values(n.Pauses), func(a, b Span) int { return cmp.Compare(a.From, b.From) })
	return true
}

// applyResumed changes a restored pause as the entries of Resumed would have, had it not been lost.
func (n *Namespace) applyResumed() {
	p := &n.Pause
	p.Exempt = maps.Clone(p.Exempt)

	for _, job := range slices.Sorted(maps.Keys(n.Resumed)) {
		switch at := n.Resumed[job]; {
		case at < p.RequestedAt() || !p.ForNonExempt().Stands(at):
		case job == AllJobs:
			n.EndPause(at, "an operator")
		default:
			_ = p.ExemptJobs([]string{job}, at) // maxResumedSize bounds the excess
		}
	}
}

// changedAt returns when an operator last changed the pause, or 0 if there is none.
func (p NamespacePause) changedAt() int64 {
	at := p.RequestedAt()
	if p.By == "" {
		at = max(at, p.Until)
	}
	for _, exemptedAt := range p.Exempt {
		at = max(at, exemptedAt)
	}
	return at
}
