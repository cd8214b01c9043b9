package overview

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

type windowed struct {
	core.Schedule
	window control.Window
}

func (w windowed) Next(after time.Time) time.Time { return w.window.Next(w.Schedule, after) }
func (w windowed) Prev(at time.Time) time.Time    { return w.window.Prev(w.Schedule, at) }

// Within returns s without the slots outside w, or nil if s is nil.
func Within(s core.Schedule, w control.Window) core.Schedule {
	if s == nil || w == (control.Window{}) {
		return s
	}
	return windowed{Schedule: s, window: w}
}

// Window returns the registered start and end of the job.
func (j *Job) Window() control.Window { return j.Definition().Window() }
