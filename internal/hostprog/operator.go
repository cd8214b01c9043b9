package hostprog

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/wait"
)

// Ask is an operator's request that an instance performs at a given time.
type Ask struct {
	At   int64  // Unix milliseconds
	What string // "run-now", "pause" or "resume"
	Job  string
	Slot int64         // for run-now: the time of the trigger request; 0 means now
	For  time.Duration // for pause: its length; 0 means until resumed
}

// perform waits until a.At, makes the request, and writes a Line with the result.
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
		err = fmt.Errorf("unknown request %q; use run-now, pause or resume", a.What)
	}

	l := Line{What: "asked", Job: a.Job, Slot: a.Slot, Reason: a.What}
	l.setError(err)
	w.write(l)
}
