package unshared_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/core/unshared"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const day = 24 * time.Hour

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run starts an unshared scheduler. The end of the test calls stop, too.
func run(t *testing.T, opts core.Options, jobs ...core.Job) (s *core.Scheduler, stop func()) {
	t.Helper()
	opts.Logger = slog.New(slog.DiscardHandler)
	s, err := unshared.New(opts)
	must(t, err)
	for _, job := range jobs {
		must(t, s.Add(job))
	}

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		must(t, <-done)
	})
	t.Cleanup(stop)
	return s, stop
}

// recorder collects the events of one or more schedulers.
type recorder struct {
	mu     sync.Mutex
	events []core.Event
}

func (r *recorder) options() core.Options {
	return core.Options{OnEvent: func(e core.Event) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.events = append(r.events, e)
	}}
}

func eventsOf[E core.Event](r *recorder) (found []E) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.events {
		if e, ok := e.(E); ok {
			found = append(found, e)
		}
	}
	return found
}

// checkStarts compares the slots of the started runs, as hours and minutes in UTC, with want.
func (r *recorder) checkStarts(t *testing.T, want string) {
	t.Helper()
	var slots []string
	for _, e := range eventsOf[core.Started](r) {
		slots = append(slots, e.Run.ScheduledAt.UTC().Format("15:04"))
	}
	if got := strings.Join(slots, " "); got != want {
		t.Errorf("started slots = %q, want %q", got, want)
	}
}

func checkNeedsNoAttention(t *testing.T, s *core.Scheduler) {
	t.Helper()
	report, err := overview.Check(t.Context(), s.Store(), overview.CheckOptions{})
	must(t, err)
	if len(report.Findings) > 0 {
		t.Errorf("findings at %v = %+v, want none", time.Now().UTC(), report.Findings)
	}
}

func takes(d time.Duration) core.Handler {
	return func(ctx context.Context, _ core.Run) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func hourly(h core.Handler) core.Job {
	return core.Job{Name: "cache", Schedule: cron.MustParse("30 * * * *", time.UTC), Handler: h}
}

func TestEveryInstanceRunsEachSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var instances [3]recorder
		for i := range instances {
			run(t, instances[i].options(), hourly(takes(time.Minute)))
		}
		synctest.Sleep(3 * time.Hour)

		for i := range instances {
			instances[i].checkStarts(t, "00:30 01:30 02:30")
			if warnings := eventsOf[core.Warning](&instances[i]); len(warnings) > 0 {
				t.Errorf("warnings = %v, want none", warnings)
			}
		}
	})
}

func TestTimeoutAndPanicFailOneRun(t *testing.T) {
	for name, c := range map[string]struct {
		handler core.Handler
		matches func(error) bool
	}{
		"timeout": {takes(day), func(err error) bool { return errors.Is(err, core.ErrTimeout) }},
		"panic": {func(context.Context, core.Run) error { panic("bug") }, func(err error) bool {
			_, ok := errors.AsType[*core.PanicError](err)
			return ok
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec recorder
				job := hourly(c.handler)
				job.Timeout = time.Minute
				run(t, rec.options(), job)
				synctest.Sleep(2 * time.Hour)

				failures := eventsOf[core.Failed](&rec)
				if len(failures) != 2 {
					t.Fatalf("failures = %v, want 2", failures)
				}
				if !c.matches(failures[0].Err) {
					t.Errorf("error = %v, want a %s", failures[0].Err, name)
				}
			})
		})
	}
}

func TestOverlapIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rec recorder
		run(t, rec.options(), hourly(takes(90*time.Minute)))
		synctest.Sleep(3 * time.Hour)

		rec.checkStarts(t, "00:30 02:30")
		isOverlap := func(e core.Skipped) bool { return e.Reason == core.SkipOverlap }
		if skips := eventsOf[core.Skipped](&rec); !slices.ContainsFunc(skips, isOverlap) {
			t.Errorf("skips = %v, want an overlap", skips)
		}
	})
}

func TestMiddlewareAndRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rec recorder
		opts := rec.options()
		opts.Middleware = []func(core.Handler) core.Handler{func(next core.Handler) core.Handler {
			return func(ctx context.Context, run core.Run) error {
				if run.Retry == 0 {
					return errors.New("refused by the middleware")
				}
				return next(ctx, run)
			}
		}}
		opts.Timing.RetryFor = 10 * time.Minute
		run(t, opts, hourly(takes(time.Second)))
		synctest.Sleep(time.Hour)

		rec.checkStarts(t, "00:30 00:30")
		if successes := eventsOf[core.Succeeded](&rec); len(successes) != 1 {
			t.Errorf("successes = %v, want that of the retry", successes)
		}
	})
}

// TestRestartStartsWithNextSlot restarts within MaxLate of a slot, within the default CatchUp, and later.
func TestRestartStartsWithNextSlot(t *testing.T) {
	for _, age := range []time.Duration{5 * time.Second, 3 * time.Minute, 40 * time.Minute} {
		for _, catchUp := range []time.Duration{0, day} {
			t.Run(fmt.Sprintf("after %v with CatchUp %v", age, catchUp), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var rec recorder
					job := hourly(takes(time.Second))
					job.Timing.CatchUp = catchUp
					_, stop := run(t, rec.options(), job)
					synctest.Sleep(30*time.Minute + age)
					stop()

					s, _ := run(t, rec.options(), job)
					for range 60 {
						synctest.Sleep(time.Minute)
						checkNeedsNoAttention(t, s)
					}

					rec.checkStarts(t, "00:30 01:30")
					if missed := eventsOf[core.Missed](&rec); len(missed) > 0 {
						t.Errorf("missed = %v, want none", missed)
					}
				})
			})
		}
	}
}

func TestRestartRepeatsOneOffJobOnlyWithinMaxLate(t *testing.T) {
	for age, want := range map[time.Duration]string{30 * time.Second: "00:30 00:30", 2 * time.Minute: "00:30"} {
		synctest.Test(t, func(t *testing.T) {
			var rec recorder
			job := core.Job{Name: "once", Schedule: core.At(time.Now().Add(30 * time.Minute)), Handler: takes(time.Second)}
			_, stop := run(t, rec.options(), job)
			synctest.Sleep(30*time.Minute + age)
			stop()

			s, _ := run(t, rec.options(), job)
			synctest.Sleep(time.Hour)
			rec.checkStarts(t, want)

			report, err := overview.Check(t.Context(), s.Store(), overview.CheckOptions{})
			must(t, err)
			if isMissed, want := len(report.Findings) > 0, age > time.Minute; isMissed != want {
				t.Errorf("reported as missed after %v = %v, want %v", age, isMissed, want)
			}
		})
	}
}

func TestShutdownHandsNothingOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rec recorder
		job := hourly(takes(10 * time.Minute))
		_, stop := run(t, rec.options(), job)
		synctest.Sleep(31 * time.Minute)
		stop()
		run(t, rec.options(), job)
		synctest.Sleep(30 * time.Minute)

		rec.checkStarts(t, "00:30")
		interrupted := eventsOf[core.Interrupted](&rec)
		if len(interrupted) != 1 {
			t.Fatalf("interruptions = %v, want 1", interrupted)
		}
		if interrupted[0].HandedOver {
			t.Error("HandedOver = true, but no instance can take the run")
		}
	})
}

func TestRunNowRunsAtEveryStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rec recorder
		for range 2 {
			s, stop := run(t, rec.options(), hourly(takes(time.Second)))
			must(t, s.RunNow(t.Context(), "cache", time.Now().UnixMilli(), core.By{Who: "start"}))
			synctest.Sleep(time.Minute)
			stop()
		}
		rec.checkStarts(t, "00:00 00:01")
	})
}

// TestClockJump changes the host's clock at 01:35, during a run, and then waits for three hours.
func TestClockJump(t *testing.T) {
	for jump, want := range map[time.Duration]string{
		-10 * time.Minute: "00:30 01:30 02:30 03:30",       // 01:30 is not repeated
		5 * time.Hour:     "00:30 01:30 07:30 08:30 09:30", // 06:30 is during the run
		-day - time.Hour:  "00:30 01:30 01:30 02:30 03:30", // the slots of the day before have not run
		-365 * day:        "00:30 01:30",                   // the limit that the package comment states
	} {
		t.Run(jump.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec recorder
				var offset atomic.Int64
				opts := rec.options()
				opts.Now = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
				run(t, opts, hourly(takes(10*time.Minute)))

				synctest.Sleep(95 * time.Minute)
				offset.Store(int64(jump))
				synctest.Sleep(3 * time.Hour)

				rec.checkStarts(t, want)
				if lost := eventsOf[core.Lost](&rec); len(lost) > 0 {
					t.Errorf("lost runs = %v, want none", lost)
				}
			})
		})
	}
}

func TestRemovedJobNeedsNoAttention(t *testing.T) {
	for _, removeAt := range []time.Duration{31 * time.Minute, 33 * time.Minute} { // during and after the run
		synctest.Test(t, func(t *testing.T) {
			s, _ := run(t, core.Options{}, hourly(takes(2*time.Minute)))
			synctest.Sleep(removeAt)
			must(t, s.Remove("cache"))

			synctest.Sleep(3 * time.Hour)
			checkNeedsNoAttention(t, s)
		})
	}
}

// TestReturningJobRepeatsNoSlot adds a job again after several passes of the pruner, within its CatchUp.
func TestReturningJobRepeatsNoSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var runs atomic.Int64
		job := core.Job{Name: "once", Schedule: core.At(time.Now().Add(time.Minute)), Timing: core.Timing{MaxLate: 2 * time.Hour},
			Handler: func(context.Context, core.Run) error {
				runs.Add(1)
				return nil
			}}
		s, _ := run(t, core.Options{}, job, core.Job{Name: "tick", Schedule: core.Every(time.Minute), Handler: takes(0)})

		synctest.Sleep(2 * time.Minute)
		must(t, s.Remove(job.Name))
		synctest.Sleep(time.Hour)
		must(t, s.Add(job))
		synctest.Sleep(time.Hour)

		if runs.Load() != 1 {
			t.Errorf("runs = %d, want 1", runs.Load())
		}
	})
}

// TestMemoryStaysFlat replaces ten jobs every hour for three weeks, beside a yearly job that has run.
func TestMemoryStaysFlat(t *testing.T) {
	const perHour = 10
	synctest.Test(t, func(t *testing.T) {
		s, _ := run(t, core.Options{}, core.Job{Name: "yearly", Schedule: cron.MustParse("5 0 1 1 *", time.UTC), Handler: takes(0)})

		names := 0
		heapAfter := func(d time.Duration) int64 {
			for range d / time.Hour {
				jobs := make([]core.Job, perHour)
				for i := range jobs {
					names++
					jobs[i] = core.Job{Name: fmt.Sprint("tenant/", names), Schedule: core.Every(30 * time.Minute), Handler: takes(time.Second)}
				}
				must(t, s.Sync("tenant/", jobs))
				synctest.Sleep(time.Hour)
			}

			runtime.GC()
			runtime.GC() // empties the pools
			var stats runtime.MemStats
			runtime.ReadMemStats(&stats)
			return int64(stats.HeapAlloc)
		}
		first := heapAfter(7 * day)
		growth := heapAfter(14*day) - first

		// The margin is 60 bytes for each of the 3,360 jobs.
		if growth > 200_000 {
			t.Errorf("the heap grew by %d bytes in two weeks, want at most 200,000", growth)
		}

		const maxStored = 2*perHour + 2 // two hours of jobs, the yearly job, and the namespace record
		states, err := store.Jobs(t.Context(), s.Store(), store.JobsRequest{Limit: 100})
		must(t, err)
		if len(states.Jobs) > maxStored {
			t.Errorf("job states = %d, want at most %d", len(states.Jobs), maxStored)
		}
		records, err := store.GetControl(t.Context(), s.Store(), store.GetControlRequest{Limit: 100})
		must(t, err)
		if len(records.Records) > maxStored {
			t.Errorf("control records = %d, want at most %d", len(records.Records), maxStored)
		}

		history, err := s.History(t.Context(), "yearly", 10)
		must(t, err)
		if len(history) != 1 {
			t.Errorf("history of the yearly job = %v, want its one run", history)
		}
		t.Logf("heap growth: %d bytes", growth)
	})
}
