package schedulertest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// restartAfterTheNextSlot starts an instance at 2:02, and checks that it runs the slot of 2:00 and reports
// nothing about the unfinished run of 1:00. "What to alert on" in monitoring.md describes this.
func (w *world) restartAfterTheNextSlot(job core.Job) {
	w.t.Helper()
	at(2*time.Hour + 2*time.Minute)
	job.Handler = w.working(time.Second)
	job.Timing.CatchUp = 5 * time.Minute
	b := w.start(core.Options{Instance: "b"}, job)

	at(2*time.Hour + 30*time.Minute)
	if got := eventsOf[core.Failed](b); len(got) != 0 {
		w.t.Errorf("Failed events = %+v, want none", got)
	}
	if got := eventsOf[core.Interrupted](b); len(got) != 0 {
		w.t.Errorf("Interrupted events = %+v, want none", got)
	}
	if got := eventsOf[core.Skipped](b); len(got) != 0 {
		w.t.Errorf("Skipped events = %+v, want none", got)
	}
}

func TestNewerSlotEndsACrashedRunWithoutAnEvent(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(w.working(10 * time.Minute))
		a := w.start(core.Options{Instance: "a"}, job)
		at(time.Hour + 5*time.Minute)
		a.kill()

		w.restartAfterTheNextSlot(job)
		w.wantHistory("job", "1h0m0s/1 interrupted, 2h0m0s/1 success")
	})
}

func TestNewerSlotEndsARunThatFailedDuringGrace(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		errDiskFull := errors.New("disk full")
		job := hourly(func(context.Context, core.Run) error {
			time.Sleep(time.Minute)
			return errDiskFull
		})
		a := w.start(core.Options{Instance: "a", Grace: time.Minute}, job)
		at(time.Hour + 30*time.Second)
		a.stop()

		w.restartAfterTheNextSlot(job)
		w.wantHistory("job", "1h0m0s/1 interrupted handed-over, 2h0m0s/1 success")
		if got := eventsOf[core.Failed](a); len(got) != 0 {
			t.Errorf("Failed events of the stopping instance = %+v, want none", got)
		}

		interrupted := eventsOf[core.Interrupted](a)
		if len(interrupted) != 1 {
			t.Fatalf("Interrupted events of the stopping instance = %+v, want one", interrupted)
		}
		if !interrupted[0].HandedOver {
			t.Error("HandedOver = false, want true")
		}
		if err := interrupted[0].Err; !errors.Is(err, errDiskFull) {
			t.Errorf("Err = %v, want the handler's error", err)
		}
	})
}
