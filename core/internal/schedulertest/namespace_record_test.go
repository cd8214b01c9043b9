package schedulertest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// inWorld runs a test in a bubble whose instances use control records. The test starts at
// 00:30, when no hourly slot can be caught up any more.
func inWorld(t *testing.T, test func(t *testing.T, w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(30 * time.Minute)
		test(t, w)
	})
}

func (w *world) namespaceRecord() control.Versioned[control.Namespace] {
	w.t.Helper()
	snapshot, err := operator.Read(w.t.Context(), w.st)
	if err != nil {
		w.t.Fatal(err)
	}
	return snapshot.Namespace
}

// editNamespace changes the namespace record, as a tool does.
func (w *world) editNamespace(change func(n *control.Namespace, now int64)) {
	w.t.Helper()
	for {
		v := w.namespaceRecord()
		change(&v.Value, time.Now().UnixMilli())
		ans, err := w.st.PutControl(w.t.Context(), store.PutControlRequest{Records: []store.ControlRecord{v.Encode(control.NamespaceKey)}})
		if err != nil {
			w.t.Fatal(err)
		}
		if ans.Written[0] {
			return
		}
	}
}

func (w *world) damageNamespaceRecord() {
	w.putRecord(store.ControlRecord{Key: control.NamespaceKey, Value: `{"pause":7}`, Version: w.namespaceRecord().Version})
}

// pauseNamespace pauses the namespace without marking any job.
func (w *world) pauseNamespace() {
	w.editNamespace(func(n *control.Namespace, now int64) {
		n.Pause = control.NamespacePause{From: now, Until: store.Forever, By: "kim", Why: "maintenance"}
	})
}

func (w *world) resumeNamespace() {
	w.editNamespace(func(n *control.Namespace, now int64) {
		n.Pause.Until = now
		n.Pause.By = ""
	})
}

func (w *world) requestCancellation(slot time.Duration) {
	w.editNamespace(func(n *control.Namespace, now int64) {
		n.Cancellations = append(n.Cancellations, control.Cancellation{Job: "job", Slot: midnight.Add(slot).UnixMilli(), Who: "kim", Why: "too slow", At: now})
	})
}

func (w *world) wantHistory(job, want string) {
	w.t.Helper()
	if got := strings.Join(w.history(job), ", "); got != want {
		w.t.Errorf("history of %s is %q; want %q", job, got, want)
	}
}

// hourlyWithCatchUp returns an hourly job of one second whose slots are caught up for 10 minutes.
func (w *world) hourlyWithCatchUp() core.Job {
	job := hourly(w.working(time.Second))
	job.Timing.CatchUp = 10 * time.Minute
	return job
}

// warningsAbout returns the instance's warnings that contain text.
func warningsAbout(in *instance, text string) []core.Warning {
	return slices.DeleteFunc(eventsOf[core.Warning](in), func(w core.Warning) bool { return !strings.Contains(w.Text, text) })
}

func TestNamespacePauseCoversNewJobs(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		job := w.hourlyWithCatchUp()
		all := startThree(w, job)

		at(time.Hour - control.PauseDelay)
		w.pauseNamespace()
		at(time.Hour + time.Minute)
		deployed := w.start(core.Options{}, named(job, "new"), named(job, "exempt")) // would catch up 01:00
		at(time.Hour + 30*time.Minute)
		w.editNamespace(func(n *control.Namespace, now int64) { n.Pause.Exempt = map[string]int64{"exempt": now} })

		at(2*time.Hour + time.Minute)
		for _, j := range []core.JobStatus{all[0].Jobs()[0], deployed.Jobs()[1]} {
			if j.Paused != "paused by kim, all jobs: maintenance" || j.Skipped == nil || j.Skipped.Reason != core.SkipPaused {
				t.Errorf("status is %+v; want a pause and a paused slot", j)
			}
		}

		at(3*time.Hour - time.Millisecond) // every instance's copy still shows the pause
		w.resumeNamespace()
		at(3*time.Hour + time.Minute)
		w.wantHistory("job", "3h0m0s/1 success")
		w.wantHistory("new", "3h0m0s/1 success")
		w.wantHistory("exempt", "2h0m0s/1 success, 3h0m0s/1 success")
		if j := all[0].Jobs()[0]; j.Paused != "" {
			t.Errorf("status after resuming is %+v", j)
		}
	})
}

func TestNamespacePauseHoldsTakeoversBack(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := startThree(w, hourly(w.working(10*time.Minute)))

		at(time.Hour + time.Minute)
		w.pauseNamespace()
		runner(w, all).kill()
		at(time.Hour + 20*time.Minute)
		w.wantHistory("job", "1h0m0s/1 running")

		w.resumeNamespace()
		at(time.Hour + 31*time.Minute)
		w.wantHistory("job", "1h0m0s/1 interrupted, 1h0m0s/2 success")
	})
}

// TestGrantMeetsNamespacePause loses the response to a claim until the namespace is paused. The
// pause began after the slot, so it only delays the run.
func TestGrantMeetsNamespacePause(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start(core.Options{}, hourly(w.working(time.Second)))

		at(time.Hour - time.Second)
		a.link.set(mute)
		at(time.Hour + 6*time.Second)
		w.pauseNamespace()
		time.Sleep(control.PauseDelay)
		a.link.set(whole)

		at(time.Hour + 5*time.Minute)
		w.wantHistory("job", "1h0m0s/1 interrupted handed-over")
		if runs := w.ran(); len(runs) > 0 {
			t.Errorf("handlers started during the pause: %+v", runs)
		}

		w.resumeNamespace()
		at(time.Hour + 6*time.Minute)
		w.wantHistory("job", "1h0m0s/1 interrupted handed-over, 1h0m0s/2 success")
	})
}

func TestFailedControlReadIsAnOutage(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start(core.Options{}, w.hourlyWithCatchUp())

		at(59 * time.Minute)
		a.link.failControlReads.Store(true)
		at(time.Hour + 3*time.Minute)
		w.wantHistory("job", "")
		failed := eventsOf[core.StoreFailed](a)
		if len(failed) != 1 || failed[0].During != "control" {
			t.Errorf("StoreFailed events = %+v, want one during control", failed)
		}
		if a.Healthy() == nil {
			t.Error("Healthy returned nil during the outage, want an error")
		}
		if back := eventsOf[core.StoreBack](a); len(back) > 0 {
			t.Errorf("StoreBack events = %+v, want none", back)
		}

		a.link.failControlReads.Store(false)
		at(time.Hour + 4*time.Minute)
		w.wantHistory("job", "1h0m0s/1 success")
		ok(t, a.Healthy())
	})
}

func TestUnusableNamespaceRecordDoesNotStopJobs(t *testing.T) {
	for warning, spoil := range map[string]func(*world, *instance){
		"is damaged": func(w *world, _ *instance) { w.damageNamespaceRecord() },
		"acknowledge stop requests: disk is full": func(w *world, in *instance) {
			in.link.failControlWrites.Store(true)
			w.submit(0)
		},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			a := w.start(core.Options{}, hourly(w.working(time.Second)))
			at(55 * time.Minute)
			spoil(w, a)
			at(time.Hour + time.Minute)
			w.wantHistory("job", "1h0m0s/1 success")
			if got := warningsAbout(a, warning); len(got) != 1 {
				t.Errorf("warnings are %+v; want one with %q", eventsOf[core.Warning](a), warning)
			}
		})
	}
}

func TestCatchUpWithADamagedNamespaceRecord(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.damageNamespaceRecord()
		at(time.Hour + time.Minute)
		a := w.start(core.Options{}, w.hourlyWithCatchUp())
		time.Sleep(time.Minute)
		w.wantHistory("job", "1h0m0s/1 success")
		ok(t, a.Healthy())
	})
}

func TestNamespaceRecordIsReadOncePerSweep(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var jobs []core.Job
		for i := range 20 {
			jobs = append(jobs, core.Job{Name: fmt.Sprint(i), Schedule: core.Every(time.Minute), Handler: w.working(time.Second)})
		}
		a := w.start(core.Options{}, jobs...)

		at(31*time.Minute + 35*time.Second)
		before := a.link.called("get namespace")
		time.Sleep(5 * time.Minute)
		if reads, writes := a.link.called("get namespace")-before, a.link.called("put namespace"); reads != 30 || writes != 1 {
			t.Errorf("30 sweeps made %d reads, and the instance made %d writes; want 30, and 1 for the registration", reads, writes)
		}
	})
}

func TestCancellationHoldsTheJobUntilTheHandlerReturns(t *testing.T) {
	for _, tt := range []struct {
		name    string
		cleanup time.Duration // how long the handler continues after it is cancelled
		result  error
		want    store.Status
	}{
		{"error", 15 * time.Second, context.Canceled, store.StatusInterrupted},
		{"nil", 15 * time.Second, nil, store.StatusSuccess},
		{"stuck", 5 * time.Minute, nil, store.StatusInterrupted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				job := hourly(func(ctx context.Context, run core.Run) error {
					i := w.began(run)
					if run.Manual {
						return nil
					}
					<-ctx.Done()
					time.Sleep(tt.cleanup)
					w.ended(i, context.Cause(ctx))
					return tt.result
				})
				job.Timing.StopTimeout = time.Minute
				all := startThree(w, job)

				at(time.Hour + time.Minute)
				holder := runner(w, all)
				w.requestCancellation(time.Hour)
				w.submit(0)
				time.Sleep(11 * time.Second)
				if c := w.namespaceRecord().Value.Cancellations[0]; c.AcknowledgedBy != holder.Instance() {
					t.Errorf("cancellation is %+v; want it acknowledged by %s", c, holder.Instance())
				}

				at(time.Hour + 10*time.Minute)
				runs := w.ran()
				if len(runs) != 2 || !errors.Is(runs[0].cause, core.ErrLost) || runs[0].cause.Error() != "stopped by kim: too slow" {
					t.Fatalf("runs are %+v; want a stopped run and a manual run", runs)
				}
				if overlaps := runs[1].begin.Before(runs[0].end); overlaps != (tt.cleanup > job.Timing.StopTimeout) {
					t.Errorf("the manual run started at %v, and the stopped handler returned at %v", runs[1].begin, runs[0].end)
				}

				h, err := holder.History(t.Context(), "job", 9)
				if err != nil || len(h) != 2 {
					t.Fatalf("history is %+v, %v; want 2 attempts", h, err)
				}
				if h[1].Status != tt.want || h[1].HandedOver {
					t.Errorf("the stopped attempt is %+v; want it ended as %v, without a handover", h[1], tt.want)
				}
				if lost := eventsOf[core.Lost](holder); len(lost) > 0 {
					t.Errorf("Lost events = %+v, want none", lost)
				}
				if n := w.namespaceRecord().Value; len(n.Cancellations) > 0 || n.Requests[0].EndedAt == 0 {
					t.Errorf("the record does not show that the runs have ended: %+v", n)
				}
			})
		})
	}
}

func TestTakeoverOfCancelledRunStartsNoHandler(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		all := startThree(w, hourly(w.working(10*time.Minute)))
		at(time.Hour + time.Minute)
		runner(w, all).kill()

		// Cancel at the last moment before the lease expires, which only a new read can reveal.
		ans, err := w.st.Unfinished(t.Context(), store.UnfinishedRequest{})
		ok(t, err)
		time.Sleep(ans.Runs[0].Left - time.Millisecond)
		w.requestCancellation(time.Hour)

		at(time.Hour + 20*time.Minute)
		w.wantHistory("job", "1h0m0s/1 interrupted, 1h0m0s/2 interrupted")
		if runs := w.ran(); len(runs) != 1 {
			t.Errorf("runs are %+v; want only the first attempt", runs)
		}
	})
}
