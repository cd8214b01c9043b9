package jobspec

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// windowed is a schedule limited by Job.Start and Job.End. It has the text and the fingerprint of
// the unlimited schedule, so that moving the end of a job is not a change of schedule.
type windowed struct {
	Schedule
	window control.Window
}

func (w windowed) Next(after time.Time) time.Time { return w.window.Next(w.Schedule, after) }
func (w windowed) Prev(at time.Time) time.Time    { return w.window.Prev(w.Schedule, at) }
func (w windowed) Fingerprint() string            { return Fingerprint(w.Schedule) }

// WithWindow returns s limited to w. A job without limits keeps its schedule and needs no memory
// for them.
func WithWindow(s Schedule, w control.Window) Schedule {
	if w == (control.Window{}) {
		return s
	}
	return windowed{Schedule: s, window: w}
}

// SplitWindow is the inverse of WithWindow.
func SplitWindow(s Schedule) (Schedule, control.Window) {
	if w, ok := s.(windowed); ok {
		return w.Schedule, w.window
	}
	return s, control.Window{}
}

// Window returns Start and End, truncated to milliseconds like slots.
func (j Job) Window() control.Window {
	return control.Window{Start: limitMillis(j.Start), End: limitMillis(j.End)}
}

// limitMillis returns t in Unix milliseconds, or 0 if t is zero. It clamps other times to the
// positive slots, so that they neither overflow nor read as no limit.
func limitMillis(t time.Time) int64 {
	switch {
	case t.IsZero():
		return 0
	case t.Before(time.UnixMilli(1)):
		return 1
	case t.After(store.Time(store.MaxSlot)):
		return store.MaxSlot
	}
	return t.UnixMilli()
}

func (j Job) checkWindow() error {
	if !j.End.IsZero() && j.End.Before(j.Start) {
		return fmt.Errorf("Job.End is %s, before Start, %s; move one of them, or leave End zero for no limit",
			j.End.Format(time.RFC3339Nano), j.Start.Format(time.RFC3339Nano))
	}
	return nil
}
