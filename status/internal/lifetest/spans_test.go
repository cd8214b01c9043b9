package lifetest

import (
	"slices"
	"time"
)

// forever is the end of a span that has not ended.
var forever = time.Unix(1<<40, 0)

// span is the time from "from" up to, but without, "until".
type span struct{ from, until time.Time }

// around returns the span that reaches d to both sides of t.
func around(t time.Time, d time.Duration) span { return span{t.Add(-d), t.Add(d)} }

func (s span) touches(other span) bool {
	return s.from.Before(other.until) && other.from.Before(s.until)
}

func (s span) contains(other span) bool {
	return !other.from.Before(s.from) && !other.until.After(s.until)
}

func (s span) extendedBy(d time.Duration) span { return span{s.from, s.until.Add(d)} }

// spans are the times in which a condition held.
type spans []span

func (s spans) touch(other span) bool { return slices.ContainsFunc(s, other.touches) }

func (s spans) contain(other span) bool {
	return slices.ContainsFunc(s, func(one span) bool { return one.contains(other) })
}

// end returns when the last span ends or has ended, or the zero time.
func (s spans) end() time.Time {
	if len(s) == 0 {
		return time.Time{}
	}
	return s[len(s)-1].until
}

func (s spans) isOpen() bool { return s.end().After(time.Now()) }

// holdUntil records that the condition holds from now until t.
func (s *spans) holdUntil(t time.Time) {
	switch now := time.Now(); {
	case s.isOpen():
		(*s)[len(*s)-1].until = t
	case t.After(now):
		*s = append(*s, span{now, t})
	}
}

// set records whether the condition holds from now on.
func (s *spans) set(holds bool) {
	if holds {
		s.holdUntil(forever)
	} else {
		s.holdUntil(time.Now())
	}
}

func (s spans) extendedBy(d time.Duration) spans {
	extended := make(spans, len(s))
	for i, one := range s {
		extended[i] = one.extendedBy(d)
	}
	return extended
}

// leaveGap reports whether a part of window that lasts d touches none of the spans.
func (s spans) leaveGap(window span, d time.Duration) bool {
	isGapAt := func(t time.Time) bool {
		gap := span{t, t.Add(d)}
		return window.contains(gap) && !s.touch(gap)
	}
	return isGapAt(window.from) || slices.ContainsFunc(s, func(one span) bool { return isGapAt(one.until) })
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }
func latest(times ...time.Time) time.Time   { return slices.MaxFunc(times, time.Time.Compare) }

func isOlder(t time.Time, age time.Duration) bool { return !t.IsZero() && time.Since(t) > age }
