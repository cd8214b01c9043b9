package core_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// hourly is a job that is due at 01:00, without jitter.
func hourly(h core.Handler) core.Job {
	return core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: h, Timing: core.Timing{Jitter: core.Disabled, CatchUp: core.Disabled}}
}

func TestHandlersThatEndBadly(t *testing.T) {
	for _, tt := range []struct {
		name    string
		handler core.Handler
		want    string // in the store's record
	}{
		{"error", func(context.Context, core.Run) error { return errors.New("no space left") }, "no space left"},
		{"panic", func(context.Context, core.Run) error { panic("index out of range") }, "handler panicked: index out of range\ngoroutine"},
		{"panic with an error", func(context.Context, core.Run) error { panic(errors.New("broken")) }, "handler panicked: broken"},
		{"panic with nil", func(context.Context, core.Run) error { panic(nil) }, "handler panicked: panic called with nil"},
		{"Goexit", func(context.Context, core.Run) error { runtime.Goexit(); return nil }, "handler called runtime.Goexit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				in := w.start(core.Options{}, hourly(tt.handler))
				at(time.Hour + time.Second)
				ans, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 10})
				if err != nil || len(ans.Attempts) != 1 || ans.Attempts[0].Status != store.StatusFailed || !strings.Contains(ans.Attempts[0].Error, tt.want) {
					t.Errorf("history is %+v, %v", ans.Attempts, err)
				}
				if f := eventsOf[core.Failed](in); len(f) != 1 || !strings.Contains(f[0].Err.Error(), tt.want) {
					t.Errorf("events %+v", f)
				}
				at(2*time.Hour + time.Second) // the scheduler is still running
				if n := len(eventsOf[core.Failed](in)); n != 2 {
					t.Errorf("%d failed runs after two slots", n)
				}
			})
		})
	}
}

// TestHandlerThatIgnoresItsContext checks that Run waits for such a handler and renews its lease
// for exactly StopTimeout, and then names it in the error.
func TestHandlerThatIgnoresItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		in := w.start(core.Options{}, hourly(func(context.Context, core.Run) error {
			<-w.over
			return nil
		}))
		at(time.Hour + time.Minute)
		in.stop()
		err := <-in.err
		if !errors.Is(err, core.ErrHandlerStuck) || !strings.Contains(err.Error(), `job "job", slot 2000-01-01T01:00:00Z, attempt 1`) {
			t.Errorf("Run says %v", err)
		}
		if got := since(time.Now()); got != time.Hour+time.Minute+30*time.Second {
			t.Errorf("it took until %v", got)
		}
		ans, err := w.st.Unfinished(t.Context(), store.UnfinishedRequest{})
		if err != nil || len(ans.Runs) != 1 || ans.Runs[0].Left < 24*time.Second {
			t.Errorf("unfinished are %+v, %v", ans.Runs, err)
		}
	})
}

// TestStartPrecision checks that a thousand jobs that share a slot start exactly at the slot plus
// the store's latency.
func TestStartPrecision(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		const number = 1000
		var jobs []core.Job
		for i := range number {
			j := hourly(w.working(0))
			j.Name = fmt.Sprint("job ", i)
			jobs = append(jobs, j)
		}
		w.start(core.Options{}, jobs...)
		at(time.Hour + time.Second)
		runs := w.ran()
		if len(runs) != number {
			t.Errorf("%d runs", len(runs))
		}
		for _, r := range runs {
			if late := r.begin.Sub(r.ScheduledAt); late != time.Millisecond { // the latency of the claim
				t.Fatalf("%s started %v after its slot", r.Job, late)
			}
		}
	})
}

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
		if h := w.history("job"); len(h) != 1 || h[0] != "1h0m0s/1 success" {
			t.Errorf("history is %q", h)
		}
		if n := len(eventsOf[core.Standby](other)); n != 1 {
			t.Errorf("the other instance emitted %d Standby events", n)
		}
		blocked.stop()
		if err := <-blocked.err; err != nil {
			t.Error(err)
		}
		// The store's warnings come first, followed by the other events in order.
		if got := strings.Join(order[len(order)-2:], " "); got != "core.Started core.Succeeded" {
			t.Errorf("events %q", order)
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
			t.Errorf("Run says %v", err)
		}
		if took := since(time.Now()) - time.Hour; took > time.Minute {
			t.Errorf("after %v", took)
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
				if err := <-in.err; err != nil || events < 4 || len(w.ran()) != 2 {
					t.Errorf("%v; %d events, %d runs", err, events, len(w.ran()))
				}
			})
		})
	}
}

// TestStoresThatMisbehave checks that the scheduler neither hangs nor crashes, whatever a store
// does, and that it continues when the store recovers.
func TestStoresThatMisbehave(t *testing.T) {
	for name, f := range map[string]fault{"cut": cut, "mute": mute, "hung": hung, "stuck": stuck, "panicking": panicking} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				j := hourly(w.working(0))
				j.Timing.CatchUp = 10 * time.Minute
				at(11 * time.Minute) // midnight's slot is too old to catch up
				in := w.start(core.Options{}, j)
				at(time.Hour - time.Second)
				if err := in.Healthy(); err != nil {
					t.Errorf("Healthy returned %v before any store failure; want nil", err)
				}
				in.link.set(f)
				at(time.Hour + 90*time.Second)
				if in.Healthy() == nil {
					t.Error("Healthy returned nil while the store was failing")
				}
				if n := len(eventsOf[core.StoreFailed](in)); n != 1 {
					t.Errorf("%d StoreFailed events", n)
				}
				s := eventsOf[core.Skipped](in)
				if len(s) != 1 || s[0].Reason != core.SkipUnreachable && s[0].Reason != core.SkipUnknown {
					t.Errorf("skipped %+v", s)
				}
				in.link.set(whole)
				at(time.Hour + 4*time.Minute)
				if err := in.Healthy(); err != nil || len(eventsOf[core.StoreBack](in)) != 1 {
					t.Errorf("Healthy returned %v after the store recovered, with events %+v; want nil and one StoreBack", err, eventsOf[core.StoreBack](in))
				}
				// A mute store did grant the claim, so that lease had to expire first.
				if runs := w.ran(); len(runs) != 1 || runs[0].Slot != midnight.Add(time.Hour).UnixMilli() {
					t.Errorf("ran %+v", runs)
				}

				in.link.set(f)
				at(time.Hour + 5*time.Minute)
				in.stop()
				if err := <-in.err; err != nil {
					t.Errorf("Run says %v", err)
				}
				if took := since(time.Now()) - time.Hour - 5*time.Minute; took > 15*time.Second {
					t.Errorf("the stop took %v", took)
				}
			})
		})
	}
}

// TestStopWithoutAStore stops an instance whose handler has returned but whose outcome cannot be
// recorded.
func TestStopWithoutAStore(t *testing.T) {
	for name, f := range map[string]fault{"cut": cut, "hung": hung, "stuck": stuck} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				in := w.start(core.Options{}, hourly(w.working(time.Hour)))
				at(time.Hour + time.Minute)
				in.link.set(f)
				in.stop()
				if err := <-in.err; err != nil {
					t.Errorf("Run says %v", err)
				}
				if took := since(time.Now()) - time.Hour - time.Minute; took < 30*time.Second || took > 45*time.Second {
					t.Errorf("the stop took %v, want about the stop timeout", took)
				}
				if n := len(eventsOf[core.Unrecorded](in)); n != 1 {
					t.Errorf("%d Unrecorded events", n)
				}
			})
		})
	}
}

// TestValuesOfTheContext checks that a handler's context has the values of the context passed to
// Run, but its own cancellation.
func TestValuesOfTheContext(t *testing.T) {
	type key struct{}
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, model.Options{})
		s, err := core.New(w.st, core.Options{Logger: discard})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.WithValue(t.Context(), key{}, "value"))
		var got any
		var cause error
		err = s.Add(hourly(func(ctx context.Context, run core.Run) error {
			got = ctx.Value(key{})
			cancel()
			<-ctx.Done()
			cause = context.Cause(ctx)
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Run(ctx); err != nil || got != "value" || !errors.Is(cause, core.ErrStopped) {
			t.Errorf("Run returned %v; the handler's context had the value %v and the cause %v", err, got, cause)
		}
	})
}
