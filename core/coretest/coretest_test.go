package coretest_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

var slot = time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)

// nop is a handler that succeeds.
func nop(context.Context, core.Run) error { return nil }

func TestRunSlot(t *testing.T) {
	broken := errors.New("broken")
	for _, tt := range []struct {
		name    string
		handler core.Handler
		outcome store.Outcome
		check   func(error) bool
	}{
		{"success", nop, store.OutcomeSuccess, func(err error) bool { return err == nil }},
		{"error", func(context.Context, core.Run) error { return broken }, store.OutcomeFailed, func(err error) bool { return errors.Is(err, broken) }},
		{"panic", func(context.Context, core.Run) error { panic(broken) }, store.OutcomeFailed, func(err error) bool {
			var p *core.PanicError
			return errors.As(err, &p) && errors.Is(err, broken) && len(p.Stack) > 0
		}},
		{"Goexit", func(context.Context, core.Run) error {
			runtime.Goexit()
			return nil
		}, store.OutcomeFailed, func(err error) bool {
			var p *core.PanicError
			return errors.As(err, &p)
		}},
		{"timeout", func(ctx context.Context, _ core.Run) error {
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), core.ErrTimeout) {
				return context.Cause(ctx)
			}
			return nil
		}, store.OutcomeFailed, func(err error) bool { return errors.Is(err, core.ErrTimeout) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got core.Run
				res, err := coretest.RunSlot(t.Context(), core.Job{
					Name: "job", Schedule: core.Every(time.Hour), Timeout: time.Minute,
					Handler: func(ctx context.Context, run core.Run) error {
						got = run
						return tt.handler(ctx, run)
					},
				}, slot)
				if err != nil {
					t.Fatalf("RunSlot: %v", err)
				}

				if res.Outcome != tt.outcome {
					t.Errorf("Outcome = %v, want %v", res.Outcome, tt.outcome)
				}
				if !tt.check(res.Err) {
					t.Errorf("Err = %v, want the result of the handler's %s", res.Err, tt.name)
				}
				if res.Run != got {
					t.Errorf("Run = %+v, want the run that the handler was given, %+v", res.Run, got)
				}

				if got.Job != "job" {
					t.Errorf("Job = %q, want job", got.Job)
				}
				if !got.ScheduledAt.Equal(slot) {
					t.Errorf("ScheduledAt = %v, want %v", got.ScheduledAt, slot)
				}
				if got.Slot != slot.UnixMilli() {
					t.Errorf("Slot = %d, want %d", got.Slot, slot.UnixMilli())
				}
				if got.Attempt != 1 {
					t.Errorf("Attempt = %d, want 1", got.Attempt)
				}
				if got.Token <= 0 {
					t.Errorf("Token = %d, want a positive token", got.Token)
				}
				if got.Reason != store.ReasonScheduled {
					t.Errorf("Reason = %v, want scheduled", got.Reason)
				}
			})
		})
	}
}

// Outside a synctest bubble, RunSlot must not wait for the slot's time.
func TestRunSlotInRealTime(t *testing.T) {
	begin := time.Now()
	for _, at := range []time.Time{slot, slot.AddDate(50, 0, 0), time.Date(1960, 1, 1, 0, 0, 0, 0, time.UTC)} {
		res, err := coretest.RunSlot(t.Context(), core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: nop}, at)
		if err != nil {
			t.Fatalf("slot %v: %v", at, err)
		}
		if res.Outcome != store.OutcomeSuccess {
			t.Errorf("slot %v: Outcome = %v, want success", at, res.Outcome)
		}
		if !res.Run.ScheduledAt.Equal(at) {
			t.Errorf("ScheduledAt = %v, want %v", res.Run.ScheduledAt, at)
		}
	}

	if took := time.Since(begin); took > 10*time.Second { // takes milliseconds on an idle machine
		t.Errorf("three slots took %v", took)
	}
}

func TestRunAttempt(t *testing.T) {
	for _, attempt := range []int{1, 2, 7} {
		job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Timing: core.Timing{MaxAttempts: 1}, Handler: nop}
		res, err := coretest.RunAttempt(t.Context(), job, slot, attempt)
		if err != nil {
			t.Fatalf("attempt %d: %v", attempt, err)
		}

		want := store.ReasonScheduled
		if attempt > 1 {
			want = store.ReasonTakeover
		}
		if res.Run.Attempt != attempt {
			t.Errorf("Attempt = %d, want %d", res.Run.Attempt, attempt)
		}
		if res.Run.Reason != want {
			t.Errorf("attempt %d: Reason = %v, want %v", attempt, res.Run.Reason, want)
		}
		if res.Outcome != store.OutcomeSuccess {
			t.Errorf("attempt %d: Outcome = %v, want success", attempt, res.Outcome)
		}
	}
}

func TestRunSlotAtStartAndEnd(t *testing.T) {
	bound := slot.Add(time.Microsecond)
	job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Start: bound, End: bound, Handler: nop}
	if res, err := coretest.RunSlot(t.Context(), job, slot); err != nil || res.Outcome != store.OutcomeSuccess {
		t.Errorf("RunSlot = %+v, %v; want success", res, err)
	}
}

func TestRunSlotOfAManualJob(t *testing.T) {
	job := core.Job{Name: "job", Schedule: core.Manual, End: slot.Add(-time.Hour), Handler: nop}
	check := func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()

		for _, at := range []time.Time{slot, slot.AddDate(50, 0, 0), time.Date(1960, 1, 1, 0, 0, 0, 0, time.UTC)} {
			for _, attempt := range []int{1, 3} {
				res, err := coretest.RunAttempt(ctx, job, at, attempt)
				if err != nil {
					t.Fatalf("attempt %d at %v: %v", attempt, at, err)
				}

				if res.Outcome != store.OutcomeSuccess {
					t.Errorf("attempt %d at %v: Outcome = %v, want success", attempt, at, res.Outcome)
				}
				if !res.Run.Manual {
					t.Errorf("attempt %d at %v: Manual = false, want true", attempt, at)
				}
				if res.Run.Attempt != attempt {
					t.Errorf("at %v: Attempt = %d, want %d", at, res.Run.Attempt, attempt)
				}
				if !res.Run.ScheduledAt.Equal(at) {
					t.Errorf("attempt %d: ScheduledAt = %v, want %v", attempt, res.Run.ScheduledAt, at)
				}
			}
		}
	}

	check(t)
	synctest.Test(t, check)
}

func TestRunSlotIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		res, err := coretest.RunSlot(ctx, core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: func(ctx context.Context, _ core.Run) error {
			<-ctx.Done()
			return context.Cause(ctx)
		}}, slot)
		if err != nil {
			t.Fatalf("RunSlot: %v", err)
		}

		if res.Outcome != store.OutcomeReleased {
			t.Errorf("Outcome = %v, want released", res.Outcome)
		}
		if !errors.Is(res.Err, core.ErrStopped) {
			t.Errorf("Err = %v, want ErrStopped", res.Err)
		}
	})
}

func TestRunSlotWithOneAttemptIsInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Timing: core.Timing{MaxAttempts: 1}}
		job.Handler = func(ctx context.Context, _ core.Run) error {
			<-ctx.Done()
			return context.Cause(ctx)
		}
		res, err := coretest.RunSlot(ctx, job, slot)
		if err != nil {
			t.Fatalf("RunSlot: %v", err)
		}

		if res.Outcome != store.OutcomeInterrupted {
			t.Errorf("Outcome = %v, want interrupted", res.Outcome)
		}
	})
}

func TestRunSlotRejectsInvalidInput(t *testing.T) {
	good := core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: nop}
	for _, tt := range []struct {
		name    string
		job     core.Job
		slot    time.Time
		attempt int
		want    string
	}{
		{"no handler", core.Job{Name: "job", Schedule: core.Every(time.Hour)}, slot, 1, "handler is nil"},
		{"a broken rule", core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: nop, Timing: core.Timing{Jitter: time.Hour}}, slot, 1, "jitter"},
		{"no slot", good, slot.Add(time.Minute), 1,
			"2026-03-01T10:01:00Z is not a slot of every 1h; the nearest slots are 2026-03-01T10:00:00Z and 2026-03-01T11:00:00Z"},
		{"too late", good, time.Date(2262, 4, 11, 0, 0, 0, 0, time.UTC), 1, "2262-04-11T00:00:00Z is out of range"},
		{"far too late", good, time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC), 1, "years 1678 to 2262"},
		{"too early", good, time.Date(1600, 1, 1, 0, 0, 0, 0, time.UTC), 1, "years 1678 to 2262"},
		{"before Start", core.Job{Name: "job", Schedule: good.Schedule, Handler: nop, Start: slot.Add(time.Millisecond)}, slot, 1,
			"is before Job.Start, 2026-03-01T10:00:00.001Z"},
		{"after End", core.Job{Name: "job", Schedule: good.Schedule, Handler: nop, End: slot.Add(-time.Hour)}, slot, 2,
			"is after Job.End, 2026-03-01T09:00:00Z"},
		{"attempt 0", good, slot, 0, "attempt is 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := coretest.RunAttempt(t.Context(), tt.job, tt.slot, tt.attempt)
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error is %v, want one with %q", err, tt.want)
			}
		})
	}
}

func TestRunSlotNamesAStuckHandler(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		testEnded := make(chan struct{})
		var calls atomic.Int32
		_, err := coretest.RunSlot(t.Context(), core.Job{
			Name: "job", Schedule: core.Every(time.Hour), Timeout: time.Second, Timing: core.Timing{StopTimeout: time.Second},
			Handler: func(context.Context, core.Run) error {
				calls.Add(1)
				<-testEnded
				return nil
			},
		}, slot)
		if !errors.Is(err, core.ErrHandlerStuck) || calls.Load() != 1 {
			t.Errorf("error is %v after %d calls, want ErrHandlerStuck after 1", err, calls.Load())
		}
		close(testEnded)
	})
}

// Two instances share the store, including during an outage.
func TestStore(t *testing.T) {
	for _, kind := range []store.Kind{store.KindLease, store.KindClaimOnly} {
		t.Run(kind.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				st := coretest.NewStore(kind)
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error)
				runs := make(chan core.Run, 100)

				for range 2 {
					s, err := core.New(st, core.Options{Logger: slog.New(slog.DiscardHandler)})
					if err != nil {
						t.Fatal(err)
					}
					err = s.Add(core.Job{
						Name:     "job",
						Schedule: core.Every(time.Minute),
						Timing:   core.Timing{CatchUp: core.Disabled},
						Handler: func(_ context.Context, run core.Run) error {
							runs <- run
							return nil
						},
					})
					if err != nil {
						t.Fatal(err)
					}
					go func() { done <- s.Run(ctx) }()
				}

				time.Sleep(5*time.Minute + 30*time.Second)
				st.SetDown(true)
				time.Sleep(5 * time.Minute)
				st.SetDown(false)
				time.Sleep(5 * time.Minute)

				cancel()
				if err := errors.Join(<-done, <-done); err != nil {
					t.Error(err)
				}

				// Expect one run per minute until 5:00, then the 10:00 slot, which is still within
				// MaxLate when the store recovers at 10:30, and then one run per minute until
				// 15:00.
				if len(runs) != 11 {
					t.Errorf("got %d runs, want 11", len(runs))
				}
			})
		})
	}
}

// The store's clock is 30 s ahead of the instance's, and the instance reports the skew.
func TestClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		storeClock := coretest.NewClock(time.Now())
		skews := make(chan core.ClockSkew, 1)
		s, err := core.New(coretest.NewStore(store.KindLease, coretest.WithClock(storeClock)), core.Options{
			Logger: slog.New(slog.DiscardHandler),
			OnEvent: func(e core.Event) {
				if e, ok := e.(core.ClockSkew); ok {
					skews <- e
				}
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Add(core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: nop}); err != nil {
			t.Fatal(err)
		}

		storeClock.Set(time.Now().Add(30 * time.Second))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}

		select {
		case e := <-skews:
			if e.By.Round(time.Second) != 30*time.Second {
				t.Errorf("the clocks differ by %v, want 30s", e.By)
			}
		default:
			t.Error("no event reported the clock skew")
		}
	})
}

func TestNewStorePanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("NewStore did not panic for an invalid kind")
		}
	}()
	coretest.NewStore(0)
}

// RunSlot ignores the job's MaxLate, because lateness does not depend on the handler.
func TestRunSlotWithAShortMaxLate(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var testEnded atomic.Bool
	defer testEnded.Store(true)
	for range 4 { // load the CPU so that timers fire late
		go func() {
			for !testEnded.Load() {
			}
		}()
	}

	timing := core.Timing{MaxLate: time.Nanosecond, Jitter: core.Disabled}
	job := core.Job{Name: "job", Schedule: core.Every(time.Hour), Timing: timing, Handler: nop}
	for range 3 {
		if res, err := coretest.RunSlot(t.Context(), job, slot); err != nil || res.Outcome != store.OutcomeSuccess {
			t.Fatalf("RunSlot = %+v, %v; want success", res, err)
		}
	}
}

// slow is a schedule with a delay, to simulate a busy machine.
type slow struct{ core.Schedule }

func (s slow) String() string {
	time.Sleep(5 * time.Millisecond)
	return s.Schedule.String()
}

// The slot must not pass before the scheduler has planned the job.
func TestRunSlotOnASlowMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		res, err := coretest.RunSlot(ctx, core.Job{Name: "job", Schedule: slow{core.Every(time.Hour)}, Handler: nop}, slot)
		if err != nil || res.Outcome != store.OutcomeSuccess {
			t.Errorf("RunSlot = %+v, %v; want success", res, err)
		}
	})
}
