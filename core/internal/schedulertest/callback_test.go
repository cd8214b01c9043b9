package schedulertest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// TestBlockingCallback checks that a blocking callback delays later events but not renewals: a
// one-minute run with a 6 s lease is not taken over.
func TestBlockingCallback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		job := hourly(w.working(time.Minute))
		job.Timing.Lease = 6 * time.Second
		var order []string
		blocked := w.start(core.Options{OnEvent: func(e core.Event) {
			order = append(order, fmt.Sprintf("%T", e))
			time.Sleep(45 * time.Second)
		}}, job)

		at(time.Hour + 3*time.Second) // the instance holds the run
		other := w.start(core.Options{}, job)

		at(time.Hour + 2*time.Minute)
		w.wantHistory("job", "1h0m0s/1 success")
		if n := len(eventsOf[core.Standby](other)); n != 1 {
			t.Errorf("the other instance emitted %d Standby events, want 1", n)
		}

		blocked.stop()
		if err := <-blocked.err; err != nil {
			t.Error(err)
		}
		// The store's warnings come first, followed by the other events in order.
		if got := strings.Join(order[len(order)-2:], " "); got != "core.Started core.Succeeded" {
			t.Errorf("events are %q, want them to end with Started and Succeeded", order)
		}
	})
}

// TestCallbackThatNeverReturns checks that such a callback delays the return of Run only briefly.
func TestCallbackThatNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		in := w.start(core.Options{OnEvent: func(core.Event) { <-w.over }}, hourly(w.working(0)))

		at(time.Hour + time.Second)
		in.stop()
		if err := <-in.err; err == nil || !strings.Contains(err.Error(), "OnEvent") {
			t.Errorf("Run returned %v, want an error about OnEvent", err)
		}
		if took := since(time.Now()) - time.Hour; took > time.Minute {
			t.Errorf("Run returned after %v, want at most 1m", took)
		}
	})
}

// TestCallbackThatEndsBadly checks that a panic or Goexit in the callback loses only that event.
func TestCallbackThatEndsBadly(t *testing.T) {
	for name, end := range map[string]func(){
		"panic":  func() { panic("a bug in the callback") },
		"Goexit": runtime.Goexit, // as t.FailNow does
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				events := 0
				in := w.start(core.Options{OnEvent: func(core.Event) {
					events++
					end()
				}}, hourly(w.working(0)))

				at(2*time.Hour + time.Second)
				in.stop()
				if err := <-in.err; err != nil {
					t.Errorf("Run returned %v, want nil", err)
				}
				if events < 4 {
					t.Errorf("the callback received %d events, want at least 4", events)
				}
				if n := len(w.ran()); n != 2 {
					t.Errorf("%d runs, want 2", n)
				}
			})
		})
	}
}
