package hostprog

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// OperatorRequest is an operator's request that an instance performs at a given time.
type OperatorRequest struct {
	At   int64  // Unix milliseconds
	What string // "run-now", "pause" or "resume"
	Job  string
	Slot int64         // for run-now: the time of the trigger request; 0 means now
	For  time.Duration // for pause: its length; 0 means until resumed
}

// perform waits until r.At, makes the request, and writes a Line with the result.
func (r OperatorRequest) perform(ctx context.Context, s *core.Scheduler, w *writer) {
	if wait.For(ctx, time.Until(time.UnixMilli(r.At))) != nil {
		return
	}

	by := core.By{Who: "operator of " + w.instance, Why: "a play"}
	var err error
	switch r.What {
	case "run-now":
		err = s.RunNow(ctx, r.Job, r.Slot, by)
	case "pause":
		err = s.Pause(ctx, r.Job, r.For, by)
	case "resume":
		err = s.Resume(ctx, r.Job, by)
	default:
		err = fmt.Errorf("unknown request %q; use run-now, pause or resume", r.What)
	}

	l := Line{What: "asked", Job: r.Job, Slot: r.Slot, Reason: r.What}
	l.setError(err)
	w.write(l)
}
