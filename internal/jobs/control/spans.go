package control

import (
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A mark is the pause of its own that each known job gets during a pause of all jobs, so that the
// store itself refuses the job's claims; see [store.ForAll]. Any other pause of a job is a pause by name.

// Span is the time from From up to, but not including, Until. Spans are merged, so unlike the other
// stored types they keep no unknown fields.
type Span struct {
	From  int64 `json:"from"`
	Until int64 `json:"until"`
	// ForAll is set for a pause of a job that was part of a pause of all jobs.
	ForAll bool `json:"forAll,omitempty"`
}

// SpanOf returns the span of a job's pause.
func SpanOf(p store.Pause) Span { return Span{From: p.From, Until: p.Until, ForAll: WasForAll(p)} }

// KeepPause records the job's stored pause p as far as it has lasted at now. It must be called
// before another pause overwrites an ended pause, and before a pause by name replaces a mark.
func (j *Job) KeepPause(p store.Pause, now int64) {
	p.Until = min(p.Until, now)
	j.Pauses = j.Pauses.With(SpanOf(j.withOwnStart(p)))
}

// withOwnStart returns the job's stored pause p with the time at which p really began. A store
// gives a pause by name the start of the mark that it replaces, so the pause by name began where
// the recorded mark ends. j may be nil.
func (j *Job) withOwnStart(p store.Pause) store.Pause {
	if j == nil || WasForAll(p) {
		return p
	}

	storedFrom := p.From
	for _, s := range j.Pauses {
		if s.ForAll && s.From == storedFrom {
			p.From = max(p.From, s.Until)
		}
	}
	return p
}

// WasForAll is like [store.Pause.IsForAll], but also recognizes a pause that was ended, whose
// author a store moves to Why.
func WasForAll(p store.Pause) bool {
	if p.By != "" {
		return p.IsForAll()
	}
	return strings.Contains(p.Why, store.ForAll+": ") || strings.Contains(p.Why, store.ForAll+"; ended by ")
}

// Contains reports whether t lies in the span.
func (s Span) Contains(t int64) bool { return s.From <= t && t < s.Until }

// Spans lists the pauses that have ended, oldest first.
type Spans []Span

const (
	maxSpans   = 32 // the number of spans that a record keeps
	exactSpans = 8  // the number of newest spans that are never merged

	// staleGapAge is the age from which the gap between two spans is unlikely to hold an owed slot.
	staleGapAge = 24 * time.Hour
)

// Contain reports whether t lies in one of the spans.
func (s Spans) Contain(t int64) bool {
	return slices.ContainsFunc(s, func(span Span) bool { return span.Contains(t) })
}

// InMerged reports whether t lies in the oldest span of a full list, into which old pauses are merged.
// The job may then not have been paused at t.
func (s Spans) InMerged(t int64) bool { return len(s) >= maxSpans && s[0].Contains(t) }

// With returns s with span appended, unless span is empty or already covered. On overflow it merges
// two neighbours, because running a paused slot is worse than not catching up an old one.
func (s Spans) With(span Span) Spans {
	covers := func(old Span) bool { return old.From <= span.From && span.Until <= old.Until }
	if span.Until <= span.From || slices.ContainsFunc(s, covers) {
		return s
	}

	s = append(slices.Clone(s), span)
	for len(s) > maxSpans {
		i := s.indexToMerge()
		a, b := s[i], s[i+1]
		merged := Span{From: min(a.From, b.From), Until: max(a.Until, b.Until), ForAll: a.ForAll && b.ForAll}
		s = slices.Replace(s, i, i+2, merged)
	}
	return s
}

// indexToMerge returns the first of the two neighbours whose merge is least likely to cover an owed
// slot. The schedule is not known here, and the spans of a namespace apply to many schedules.
func (s Spans) indexToMerge() int {
	if s[len(s)-1].Until-s[1].From > staleGapAge.Milliseconds() {
		return 0
	}

	best := 0
	for i := range len(s) - exactSpans - 1 {
		if mergeCost(s[i], s[i+1]) < mergeCost(s[best], s[best+1]) {
			best = i
		}
	}
	return best
}

// mergeCost returns the length of the time in which a slot is owed before, but not after, a and its
// successor b are merged. That includes a mark that becomes part of a pause by name, because a mark
// only delays the slot of a one-off job.
func mergeCost(a, b Span) int64 {
	switch {
	case a.ForAll == b.ForAll:
		return b.From - a.Until
	case a.ForAll:
		return b.From - a.From
	}
	return b.Until - a.Until
}
