package schedulertest

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// startOnRows starts an instance whose calls take the given locks.
func (w *world) startOnRows(locks *rowLocks, job core.Job) *instance {
	w.t.Helper()
	in := &instance{w: w}
	s, err := core.New(&rowStore{Store: w.st, locks: locks}, core.Options{Logger: discard, OnEvent: in.note})
	if err != nil {
		w.t.Fatal(err)
	}
	ok(w.t, s.Add(job))

	var ctx context.Context
	ctx, in.stop = context.WithCancel(w.t.Context())
	w.wg.Go(func() { ok(w.t, s.Run(ctx)) })
	return in
}

// Commits take longer than the interval of the heartbeats, which therefore hold the job's row without a break.
// If they keep the finish out for StopTimeout, a stopping instance drops the result, and the run is repeated.
func TestSlowHeartbeatsDoNotLockOutTheFinish(t *testing.T) {
	for name, stops := range map[string]bool{"instance stays": false, "instance stops": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				locks := newRowLocks(6 * time.Second)
				job := hourly(w.working(13_333 * time.Millisecond))

				at(time.Hour - time.Minute)
				holder := w.startOnRows(locks, job)
				at(time.Hour + 20*time.Second) // the grant took 6 s, and the handler has just returned
				w.startOnRows(locks, job)
				if stops {
					holder.stop()
				}

				at(time.Hour + 5*time.Minute)
				if runs := w.ran(); len(runs) != 1 {
					t.Errorf("the handler ran %d times, want once; history: %q", len(runs), w.history("job"))
				}
				if n := len(eventsOf[core.Succeeded](holder)); n != 1 {
					t.Errorf("%d Succeeded events, want 1; Unrecorded events: %+v", n, eventsOf[core.Unrecorded](holder))
				}
			})
		})
	}
}
