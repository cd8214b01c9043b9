package control

import "time"

// Window limits the slots of a schedule to those from Start to End inclusive. Both are in Unix
// milliseconds, and 0 means no limit.
type Window struct{ Start, End int64 }

// Slots is the part of a schedule that a [Window] limits.
type Slots interface {
	Next(after time.Time) time.Time
	Prev(at time.Time) time.Time
}

// Next returns the first slot of s in the window that is after the given time, or the zero time.
func (w Window) Next(s Slots, after time.Time) time.Time {
	if w.Start != 0 && after.UnixMilli() < w.Start {
		after = time.UnixMilli(w.Start).Add(-time.Nanosecond)
	}
	return w.filter(s.Next(after))
}

// Prev returns the newest slot of s in the window that is at or before the given time, or the zero
// time.
func (w Window) Prev(s Slots, at time.Time) time.Time {
	if w.End != 0 && at.UnixMilli() > w.End {
		at = time.UnixMilli(w.End + 1).Add(-time.Nanosecond)
	}
	return w.filter(s.Prev(at))
}

// filter returns slot if it lies in the window, and otherwise the zero time.
func (w Window) filter(slot time.Time) time.Time {
	ms := slot.UnixMilli()
	beforeStart := w.Start != 0 && ms < w.Start
	afterEnd := w.End != 0 && ms > w.End
	if beforeStart || afterEnd {
		return time.Time{}
	}
	return slot
}

// Window returns the job's start and end. d may be nil.
func (d *Definition) Window() Window {
	if d == nil {
		return Window{}
	}
	return Window{Start: d.Start, End: d.End}
}

// LastWidened returns the value that WidenedAt has after an instance registers the window w at the
// time now. d may be nil.
func (d *Definition) LastWidened(w Window, now int64) int64 {
	if d == nil {
		return 0
	}

	// The window is widened only if the part that it gains lies at least partly in the past.
	startsEarlier := w.Start < d.Start && w.Start < now
	endsLater := d.End != 0 && d.End < now && (w.End == 0 || w.End > d.End)
	if startsEarlier || endsLater {
		return now
	}
	return d.WidenedAt
}
