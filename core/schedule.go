package core

import (
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Schedule computes the slots of a job. It must be pure and immutable, because every instance
// computes the slots independently and uses them as keys in the store. Its methods are called from
// several goroutines, including the one that renews leases, so they must return immediately. A
// method that panics disables only its job; a method that hangs blocks the whole scheduler.
//
// Slots are whole milliseconds, and finer times are truncated. Use [Every] or package core/cron for
// the built-in schedules.
type Schedule interface {
	// Next returns the first slot strictly after the given time, or the zero time if there is none.
	Next(after time.Time) time.Time
	// Prev returns the newest slot at or before the given time, or the zero time if there is none.
	Prev(at time.Time) time.Time
	// MinGap returns the smallest nominal time between two slots, which must be at least one
	// second. A daylight saving change may make an actual gap smaller.
	MinGap() time.Duration
	// String identifies the schedule. It must be the same on every instance and differ between
	// different schedules.
	String() string
}

// Fingerprinter is implemented by schedules whose slots depend on more than their text, such as the
// rules of a time zone. Instances with different fingerprints for a job emit [ScheduleMismatch]. A
// fingerprint is at most 64 bytes.
type Fingerprinter interface{ Fingerprint() string }

// Every returns a schedule with a slot every d. Slots are aligned to the Unix epoch, so all
// instances agree regardless of when they start. d must be at least one second and a whole number
// of milliseconds, or [Scheduler.Add] rejects the job.
func Every(d time.Duration) Schedule { return every(d) }

type every time.Duration

func (e every) Next(after time.Time) time.Time {
	d := time.Duration(e).Milliseconds()
	if d <= 0 {
		return time.Time{}
	}
	return time.UnixMilli((floorDiv(after.UnixMilli(), d) + 1) * d).UTC()
}

func (e every) Prev(at time.Time) time.Time {
	d := time.Duration(e).Milliseconds()
	if d <= 0 {
		return time.Time{}
	}
	return time.UnixMilli(floorDiv(at.UnixMilli(), d) * d).UTC()
}

func (e every) MinGap() time.Duration { return time.Duration(e) }

// Fingerprint is independent of the format of String, because instances of different versions
// compare it.
func (e every) Fingerprint() string { return "every " + time.Duration(e).String() }
func (e every) String() string      { return "every " + store.FormatDuration(time.Duration(e)) }

// floorDiv divides and rounds towards negative infinity, which matters for times before 1970.
// time.Truncate is no substitute, because it aligns to the year 1 instead of the epoch.
func floorDiv(a, b int64) int64 {
	q := a / b
	if a%b < 0 {
		q--
	}
	return q
}
