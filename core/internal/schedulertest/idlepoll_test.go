package schedulertest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

const testIdlePoll = 6 * time.Hour

// idleWorld runs f at 01:00 in a world with control records. The job is next due at 04:00, the
// idle poll at 06:00, and the job's handler takes the given time.
func idleWorld(t *testing.T, takes time.Duration, f func(t *testing.T, w *world, job core.Job)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		at(time.Hour)
		f(t, w, core.Job{Name: "job", Schedule: core.Every(4 * time.Hour), Handler: w.working(takes), Timing: core.Timing{CatchUp: 30 * time.Minute}})
	})
}

func (w *world) startIdle(name string, job core.Job) *instance {
	return w.start(core.Options{Instance: name, IdlePoll: testIdlePoll}, job)
}

// TestIdlePollCallsPerDay counts the calls of an instance with one daily job.
func TestIdlePollCallsPerDay(t *testing.T) {
	for idlePoll, want := range map[time.Duration]struct{ min, max int }{0: {17_280, 17_350}, time.Hour: {48, 120}, testIdlePoll: {8, 80}} {
		idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
			job.Schedule = core.Every(24 * time.Hour)
			in := w.start(core.Options{IdlePoll: idlePoll}, job)

			at(time.Hour + 10*time.Minute + 5*time.Second) // between two sweeps
			before := in.link.total()
			recalls := in.link.called("recall")
			time.Sleep(24 * time.Hour)
			calls := in.link.total() - before

			t.Logf("IdlePoll %v: %d calls a day", idlePoll, calls)
			if calls < want.min || calls > want.max {
				t.Errorf("IdlePoll %v: %d calls a day, want %d to %d", idlePoll, calls, want.min, want.max)
			}
			if got, want := in.link.called("recall")-recalls, int(24*time.Hour/max(idlePoll, 10*time.Second)); got != want {
				t.Errorf("IdlePoll %v: %d sweeps a day, want %d", idlePoll, got, want)
			}
			w.wantHistory("job", "24h0m0s/1 success")
		})
	}
}

// TestIdlePollReadsPauseBeforeSlot checks that a pause and its end apply although no poll saw them.
func TestIdlePollReadsPauseBeforeSlot(t *testing.T) {
	idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
		w.startIdle("a", job)
		at(4*time.Hour - control.PauseDelay)
		w.editNamespace(func(n *control.Namespace, now int64) {
			n.Pause.From = now
			n.Pause.Until = midnight.Add(7 * time.Hour).UnixMilli()
			n.Pause.By = "kim"
		})
		at(8*time.Hour + time.Minute)
		w.wantHistory("job", "8h0m0s/1 success")
	})
}

func TestIdlePollCatchesUpAfterOutage(t *testing.T) {
	idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
		in := w.startIdle("a", job)

		at(3 * time.Hour)
		in.link.set(cut)
		at(4*time.Hour + 20*time.Minute)
		in.link.set(whole)

		time.Sleep(time.Minute)
		w.wantHistory("job", "4h0m0s/1 success")
		ok(t, in.Healthy())

		before := in.link.called("recall")
		at(5 * time.Hour)
		if n := in.link.called("recall") - before; n != 0 {
			t.Errorf("%d recalls after the catch-up, want none", n)
		}
	})
}

func TestIdlePollTakesOverWatchedRun(t *testing.T) {
	idleWorld(t, 10*time.Minute, func(t *testing.T, w *world, job core.Job) {
		all := []*instance{w.startIdle("a", job), w.startIdle("b", job)}
		at(4*time.Hour + time.Minute)
		runner(w, all).kill()
		time.Sleep(time.Minute)
		if runs := w.ran(); len(runs) != 2 || runs[1].Attempt != 2 {
			t.Errorf("runs = %+v, want a takeover", runs)
		}
	})
}

func TestIdlePollSeesStopRequest(t *testing.T) {
	idleWorld(t, time.Hour, func(t *testing.T, w *world, job core.Job) {
		in := w.startIdle("a", job)
		at(4*time.Hour + time.Minute)
		w.editNamespace(func(n *control.Namespace, now int64) {
			n.Cancellations = []control.Cancellation{{Job: "job", Slot: w.ran()[0].Slot, Who: "kim", At: now}}
		})
		time.Sleep(11 * time.Second)
		if got := eventsOf[core.Interrupted](in); len(got) != 1 {
			t.Errorf("Interrupted events = %+v, want one", got)
		}
	})
}

func TestIdlePollServesTriggerAtNextPoll(t *testing.T) {
	idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
		w.startIdle("a", job)
		at(5 * time.Hour)
		w.editNamespace(func(n *control.Namespace, now int64) {
			n.Requests = []control.Request{{Job: "job", ID: now, Who: "kim", Expires: time.Now().Add(testIdlePoll).UnixMilli()}}
		})
		at(6*time.Hour - time.Second)
		w.wantHistory("job", "4h0m0s/1 success")
		at(6*time.Hour + 15*time.Second)
		if runs := w.ran(); len(runs) != 2 || runs[1].By != "kim" {
			t.Errorf("runs = %+v, want a triggered run", runs)
		}
	})
}

// TestIdlePollLeavesStoreAlone checks that instances that started at different times make no call
// of any kind between two idle polls, even if the store does not support control records.
func TestIdlePollLeavesStoreAlone(t *testing.T) {
	for _, withControl := range []bool{true, false} {
		idleWorld(t, time.Second, func(t *testing.T, w *world, job core.Job) {
			w.withControl = withControl
			job.Schedule = core.Every(24 * time.Hour)
			a := w.startIdle("a", job)
			at(2*time.Hour + 7*time.Second)
			b := w.startIdle("b", job)

			for poll := testIdlePoll; poll <= 30*time.Hour; poll += testIdlePoll {
				at(poll + time.Minute)
				before := a.link.total() + b.link.total()
				at(poll + testIdlePoll - time.Second)
				if n := a.link.total() + b.link.total() - before; n != 0 {
					t.Errorf("control records %t: %d calls after the poll at %v, want none", withControl, n, poll)
				}
			}
		})
	}
}
