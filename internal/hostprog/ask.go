package hostprog

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// Ask is what a person asks of an instance at a time.
type Ask struct {
	At   int64  // Unix milliseconds
	What string // "run-now", "pause" or "resume"
	Job  string
	Slot int64         // of run-now: the click; 0: now
	For  time.Duration // of pause; 0: until resume
}

// perform waits for its time, asks, and tells what came of it.
func (a Ask) perform(ctx context.Context, s *core.Scheduler, w *writer) {
	if wait.For(ctx, time.Until(time.UnixMilli(a.At))) != nil {
		return
	}
	by := core.By{Who: "operator of " + w.instance, Why: "a play"}
	var err error
	switch a.What {
	case "run-now":
		err = s.RunNow(ctx, a.Job, a.Slot, by)
	case "pause":
		err = s.Pause(ctx, a.Job, a.For, by)
	case "resume":
		err = s.Resume(ctx, a.Job, by)
	default:
		err = fmt.Errorf("nobody can ask for %q", a.What)
	}
	l := Line{What: "asked", Job: a.Job, Slot: a.Slot, Reason: a.What}
	l.failed(err)
	w.write(l)
}
