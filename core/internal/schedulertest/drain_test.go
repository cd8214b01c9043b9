package schedulertest

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// TestShutdownHandsOverOnlyTheNewestRun checks that the events and the history show a handover only
// for the run that the store lets another instance restart.
func TestShutdownHandsOverOnlyTheNewestRun(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := hourly(w.working(150 * time.Minute))
		job.Timing.Overlap = core.OverlapAllow
		old := w.start(core.Options{}, job)

		at(3*time.Hour + time.Minute)
		w.start(core.Options{}, job)
		old.stop()
		ok(t, <-old.err)
		time.Sleep(time.Minute)

		events := eventsOf[core.Interrupted](old)
		if len(events) != 3 {
			t.Fatalf("Interrupted events = %+v, want 3", events)
		}
		for _, e := range events {
			slot := since(e.Run.ScheduledAt)
			if want := slot == 3*time.Hour; e.HandedOver != want {
				t.Errorf("slot %v: HandedOver = %v, want %v", slot, e.HandedOver, want)
			}
		}

		want := []string{"1h0m0s/1 interrupted", "2h0m0s/1 interrupted", "3h0m0s/1 interrupted handed-over", "3h0m0s/2 running"}
		if got := w.history("job"); !slices.Equal(got, want) {
			t.Errorf("history = %q, want %q", got, want)
		}
	})
}

// TestStopReachesAnInstanceWithoutSweeps stops a run whose holder only waits for its handlers.
func TestStopReachesAnInstanceWithoutSweeps(t *testing.T) {
	for name, endSweeps := range map[string]func(*testing.T, *instance){
		"during Grace":           func(_ *testing.T, in *instance) { in.stop() },
		"after the last removal": func(t *testing.T, in *instance) { ok(t, in.Remove("job")) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				job := hourly(w.working(time.Hour / 2))
				holder := w.start(core.Options{Grace: 25 * time.Minute}, job)

				at(time.Hour + time.Minute)
				peer := w.start(core.Options{}, job)
				endSweeps(t, holder)

				at(time.Hour + 2*time.Minute + time.Second)
				before := holder.link.called("get namespace")
				time.Sleep(time.Minute)
				if n := holder.link.called("get namespace") - before; n > 6 {
					t.Errorf("the holder read the namespace record %d times in a minute, want at most 6", n)
				}

				stopped := time.Now()
				ok(t, peer.Stop(t.Context(), "job", kim))
				time.Sleep(time.Minute)

				w.wantRuns(1, 0)
				run := w.ran()[0]
				if !errors.Is(run.cause, core.ErrLost) {
					t.Errorf("the handler was cancelled with %v, want ErrLost", run.cause)
				}
				if took := run.end.Sub(stopped); took > 10*time.Second+100*time.Millisecond {
					t.Errorf("the handler returned %v after Stop, want at most 10s", took)
				}

				before = holder.link.total()
				time.Sleep(10 * time.Minute)
				if n := holder.link.total() - before; n != 0 {
					t.Errorf("the holder made %d calls after its last run, want 0", n)
				}
			})
		})
	}
}

// TestShutdownDoesNotWaitForTheNamespaceRecord checks that a failing read during Grace does not delay Run.
func TestShutdownDoesNotWaitForTheNamespaceRecord(t *testing.T) {
	for name, f := range map[string]fault{"cut": cut, "hung": hung} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				in := w.start(core.Options{Grace: 25 * time.Minute}, hourly(w.working(5*time.Minute)))

				at(time.Hour + time.Minute + time.Second)
				in.link.setFor(f, "get namespace")
				in.stop()
				ok(t, <-in.err)

				if took := time.Since(w.ran()[0].end); took > 100*time.Millisecond {
					t.Errorf("Run returned %v after the handler, want no delay", took)
				}
			})
		})
	}
}
