package schedulertest

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

func TestHandlersThatEndBadly(t *testing.T) {
	for _, tt := range []struct {
		name    string
		handler core.Handler
		want    string // in the store's record
	}{
		{"error", func(context.Context, core.Run) error { return errors.New("no space left") }, "no space left"},
		{"panic", func(context.Context, core.Run) error { panic("index out of range") }, "handler panicked: index out of range\ngoroutine"},
		{"panic with an error", func(context.Context, core.Run) error { panic(errors.New("broken")) }, "handler panicked: broken"},
		{"panic with nil", func(context.Context, core.Run) error { panic(nil) }, "handler panicked: " + new(runtime.PanicNilError).Error()},
		{"Goexit", func(context.Context, core.Run) error { runtime.Goexit(); return nil }, "handler called runtime.Goexit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, model.Options{})
				in := w.start(core.Options{}, hourly(tt.handler))

				at(time.Hour + time.Second)
				ans, err := w.st.History(t.Context(), store.HistoryRequest{Job: "job", Limit: 10})
				if err != nil || len(ans.Attempts) != 1 {
					t.Fatalf("history is %+v, %v; want one attempt", ans.Attempts, err)
				}
				if got := ans.Attempts[0].Status; got != store.StatusFailed {
					t.Errorf("Status = %v, want %v", got, store.StatusFailed)
				}
				if got := ans.Attempts[0].Error; !strings.Contains(got, tt.want) {
					t.Errorf("Error = %q, want it to contain %q", got, tt.want)
				}
				if f := eventsOf[core.Failed](in); len(f) != 1 || !strings.Contains(f[0].Err.Error(), tt.want) {
					t.Errorf("Failed events = %+v, want one with %q", f, tt.want)
				}

				at(2*time.Hour + time.Second) // the scheduler is still running
				if n := len(eventsOf[core.Failed](in)); n != 2 {
					t.Errorf("%d failed runs after two slots, want 2", n)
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
		w.withControl = false // a call for the records would add its millisecond to the exact time
		in := w.start(core.Options{}, hourly(func(context.Context, core.Run) error {
			<-w.over
			return nil
		}))

		at(time.Hour + time.Minute)
		in.stop()
		err := <-in.err
		if !errors.Is(err, core.ErrHandlerStuck) || !strings.Contains(err.Error(), `job "job", slot 2000-01-01T01:00:00Z, attempt 1`) {
			t.Errorf("Run returned %v, want ErrHandlerStuck with the job, slot and attempt", err)
		}
		if got := since(time.Now()); got != time.Hour+time.Minute+30*time.Second {
			t.Errorf("Run returned at %v, want the default StopTimeout of 30s after the stop", got)
		}

		ans, err := w.st.Unfinished(t.Context(), store.UnfinishedRequest{})
		if err != nil || len(ans.Runs) != 1 || ans.Runs[0].Left < 24*time.Second {
			t.Errorf("unfinished runs are %+v, %v; want one with at least 24s left", ans.Runs, err)
		}
	})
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

		if err := s.Run(ctx); err != nil {
			t.Errorf("Run returned %v, want nil", err)
		}
		if got != "value" {
			t.Errorf("the handler's context had the value %v, want %q", got, "value")
		}
		if !errors.Is(cause, core.ErrStopped) {
			t.Errorf("the handler's context had the cause %v, want ErrStopped", cause)
		}
	})
}
