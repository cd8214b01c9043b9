package control

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Span is the time from From up to, but not including, Until.
type Span struct {
	From  int64 `json:"from"`
	Until int64 `json:"until"`
	// ForAll is set for a pause of a job that was part of a pause of all jobs.
	ForAll bool `json:"forAll,omitempty"`
}

// SpanOf returns the span of a job's pause.
func SpanOf(p store.Pause) Span { return Span{p.From, p.Until, WasForAll(p)} }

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

// maxSpans is the number of spans that a record keeps.
const maxSpans = 8

// Contain reports whether t lies in one of the spans.
func (s Spans) Contain(t int64) bool {
	return slices.ContainsFunc(s, func(span Span) bool { return span.Contains(t) })
}

// With returns s with span appended, unless span is empty or already covered. On overflow it merges
// the oldest two spans, because running a paused slot is worse than not catching up an old one.
func (s Spans) With(span Span) Spans {
	covers := func(old Span) bool { return old.From <= span.From && span.Until <= old.Until }
	if span.Until <= span.From || slices.ContainsFunc(s, covers) {
		return s
	}
	s = append(slices.Clone(s), span)
	for len(s) > maxSpans {
		s[1] = Span{min(s[0].From, s[1].From), max(s[0].Until, s[1].Until), s[0].ForAll && s[1].ForAll}
		s = s[1:]
	}
	return s
}
