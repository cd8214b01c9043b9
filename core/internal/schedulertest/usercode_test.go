package schedulertest

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
)

// events collects the events of an instance.
type events struct {
	mu  sync.Mutex
	all []core.Event
}

func (r *events) add(e core.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, e)
}

// nilError is the classic mistake: a nil pointer returned as an error.
type nilError struct{ text string }

func (e *nilError) Error() string { return e.text }

// slowError is an error whose Error method is slow.
type slowError struct{ delay time.Duration }

func (e slowError) Error() string {
	time.Sleep(e.delay)
	return "slow"
}

// misbehavingError is an error whose methods panic or are slow.
type misbehavingError struct {
	what  string        // the method that misbehaves
	delay time.Duration // how long that method takes; 0 makes it panic
}

func (e misbehavingError) misbehave(what string) {
	if e.what == what {
		time.Sleep(e.delay)
		if e.delay == 0 {
			panic("asked for " + what)
		}
	}
}

func (e misbehavingError) Error() string {
	e.misbehave("Error")
	return "no answer"
}

func (e misbehavingError) Is(target error) bool {
	e.misbehave("Is")
	return target == store.ErrNotApplied
}

func (e misbehavingError) Unwrap() error {
	e.misbehave("Unwrap")
	return nil
}

// badJobStore returns an error for the job named "bad".
type badJobStore struct {
	store.Store
	err error
}

func (s badJobStore) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	if q.Job == "bad" {
		return store.ClaimAnswer{}, s.err
	}
	return s.Store.Claim(ctx, q)
}

func (s badJobStore) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	if q.Job == "bad" {
		return store.HistoryAnswer{}, s.err
	}
	return s.Store.History(ctx, q)
}

// TestStoreErrorMethodsAreIsolated checks that the methods of a store's error run on the call's
// goroutine.
func TestStoreErrorMethodsAreIsolated(t *testing.T) {
	for name, err := range map[string]error{
		"nil pointer":    (*nilError)(nil),
		"Error panics":   misbehavingError{what: "Error"},
		"Is panics":      misbehavingError{what: "Is"},
		"Unwrap panics":  misbehavingError{what: "Unwrap"},
		"Error is slow":  misbehavingError{what: "Error", delay: 3 * time.Second},
		"Is is slow":     misbehavingError{what: "Is", delay: time.Second},
		"Unwrap is slow": misbehavingError{what: "Unwrap", delay: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec events
				s, e := core.New(badJobStore{coretest.NewStore(store.KindLease), err}, core.Options{OnEvent: rec.add, Logger: slog.New(slog.DiscardHandler)})
				if e != nil {
					t.Fatal(e)
				}

				ticks := 0
				for job, handler := range map[string]core.Handler{
					"bad": func(context.Context, core.Run) error { return nil },
					"good": func(context.Context, core.Run) error {
						ticks++
						return nil
					},
				} {
					timing := core.Timing{Jitter: core.Disabled, Lease: 30 * time.Second}
					if err := s.Add(core.Job{Name: job, Schedule: core.Every(time.Second), Handler: handler, Timing: timing}); err != nil {
						t.Fatal(err)
					}
				}

				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second+500*time.Millisecond)
				defer cancel()
				if err := s.Run(ctx); err != nil {
					t.Error(err)
				}
				if ticks < 10 {
					t.Errorf("the other job, which is due every second, ran %d times in 10 s", ticks)
				}

				skips := 0
				for _, e := range rec.all {
					if e, ok := e.(core.Skipped); ok && e.Job == "bad" && e.Err != nil {
						skips++
					}
				}
				if skips < 5 {
					t.Errorf("the job whose store calls fail was skipped %d times", skips)
				}
			})
		})
	}
}

// TestHandlerErrorMethodsAreIsolated checks that the methods of a handler's error run on the
// handler's goroutine, never on the goroutine that renews leases.
func TestHandlerErrorMethodsAreIsolated(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"nil pointer":      {(*nilError)(nil), "nilError whose methods panic"},
		"nil panic":        {(*core.PanicError)(nil), "PanicError whose methods panic"},
		"own panic":        {&core.PanicError{Value: "of its own"}, "of its own"},
		"asked":            {misbehavingError{"Is", 0}, "whose methods panic"},
		"unprintablePanic": {unprintablePanic{}, "unprintablePanic whose methods panic"},
		"slow":             {slowError{8 * time.Second}, "slow"},
		"plain":            {errors.New("plain"), "plain"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec events
				s, err := core.New(coretest.NewStore(store.KindLease), core.Options{OnEvent: rec.add})
				if err != nil {
					t.Fatal(err)
				}

				first := true
				err = s.Add(core.Job{Name: "bad", Schedule: core.Every(time.Minute), Handler: func(context.Context, core.Run) error {
					if first {
						first = false
						return c.err
					}
					return nil
				}})
				if err != nil {
					t.Fatal(err)
				}

				ticks := 0
				err = s.Add(core.Job{Name: "good", Schedule: core.Every(time.Second), Handler: func(context.Context, core.Run) error {
					ticks++
					return nil
				}})
				if err != nil {
					t.Fatal(err)
				}

				ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
				defer cancel()
				if err := s.Run(ctx); err != nil {
					t.Error(err)
				}
				if ticks < 88 {
					t.Errorf("the other job, which is due every second, ran %d times in 90 s", ticks)
				}

				var failed []core.Failed
				for _, e := range rec.all {
					if e, ok := e.(core.Failed); ok {
						failed = append(failed, e)
					}
				}
				if len(failed) != 1 || !strings.Contains(failed[0].Err.Error(), c.want) {
					t.Errorf("failed events %v, want one with %q", failed, c.want)
				}
			})
		})
	}
}

// panickingSchedule is a schedule that works at first and panics later.
type panickingSchedule struct {
	core.Schedule
	method string
	from   time.Time
}

func (b panickingSchedule) Next(after time.Time) time.Time {
	if b.method == "Next" && after.After(b.from) {
		panic("index out of range")
	}
	return b.Schedule.Next(after)
}

func (b panickingSchedule) Prev(at time.Time) time.Time {
	if b.method == "Prev" && at.After(b.from) {
		panic("index out of range")
	}
	return b.Schedule.Prev(at)
}

// TestScheduleThatPanics checks that the job is reported and no longer scheduled, and that other
// jobs continue.
func TestScheduleThatPanics(t *testing.T) {
	for _, method := range []string{"Next", "Prev"} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var rec events
				s, err := core.New(coretest.NewStore(store.KindLease), core.Options{OnEvent: rec.add, Logger: slog.New(slog.DiscardHandler)})
				if err != nil {
					t.Fatal(err)
				}

				runs := map[string]int{}
				var mu sync.Mutex
				count := func(_ context.Context, run core.Run) error {
					mu.Lock()
					defer mu.Unlock()
					runs[run.Job]++
					return nil
				}
				for name, schedule := range map[string]core.Schedule{
					"bad":  panickingSchedule{Schedule: core.Every(time.Second), method: method, from: time.Now().Add(10 * time.Second)},
					"good": core.Every(time.Second),
				} {
					if err := s.Add(core.Job{Name: name, Schedule: schedule, Handler: count}); err != nil {
						t.Fatal(err)
					}
				}

				// Prev is called at the start, and again after slots were skipped, as they are
				// here.
				go func() {
					time.Sleep(20 * time.Second)
					schedule := panickingSchedule{Schedule: core.Every(time.Second), method: method, from: time.Now().Add(-time.Hour)}
					if err := s.Add(core.Job{Name: "late", Schedule: schedule, Handler: count}); err != nil {
						t.Error(err)
					}
				}()

				ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
				defer cancel()
				if err := s.Run(ctx); err != nil {
					t.Error(err)
				}

				if runs["good"] < 58 {
					t.Errorf("the other job, which is due every second, ran %d times in 60 s", runs["good"])
				}
				if method == "Next" && (runs["bad"] < 8 || runs["bad"] > 12) {
					t.Errorf("the job ran %d times; its schedule breaks after 10 s", runs["bad"])
				}

				broken := map[string]int{}
				for _, e := range rec.all {
					if e, ok := e.(core.ScheduleBroken); ok {
						broken[e.Job]++
						if e.Panic != "index out of range" {
							t.Errorf("unexpected text in the event: %q", e.Panic)
						}
					}
				}
				want := map[string]int{"late": 1}
				if method == "Next" {
					want["bad"] = 1
				}
				if !maps.Equal(broken, want) {
					t.Errorf("events about %v, want %v", broken, want)
				}
			})
		})
	}
}

// panicHandler is a slog handler that panics.
type panicHandler struct{ slog.Handler }

func (panicHandler) Enabled(context.Context, slog.Level) bool  { return true }
func (panicHandler) Handle(context.Context, slog.Record) error { panic("handler of the log") }
func (h panicHandler) WithAttrs([]slog.Attr) slog.Handler      { return h }

func TestPanickingLoggerStopsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var rec events
		s, err := core.New(coretest.NewStore(store.KindLease), core.Options{OnEvent: rec.add, Logger: slog.New(panicHandler{})})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Add(core.Job{Name: "tick", Schedule: core.Every(time.Second), Handler: func(context.Context, core.Run) error { return nil }}); err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := s.Run(ctx); err != nil {
			t.Error(err)
		}

		n := 0
		for _, e := range rec.all {
			if _, ok := e.(core.Succeeded); ok {
				n++
			}
		}
		if n < 8 {
			t.Errorf("a job that is due every second succeeded %d times in 10 s", n)
		}
	})
}

func TestAddAfterTheEndIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
		if err != nil {
			t.Fatal(err)
		}

		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := s.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Second)
		cancel()
		wg.Wait()

		err = s.Add(core.Job{Name: "late", Schedule: core.Every(time.Second), Handler: func(context.Context, core.Run) error { return nil }})
		if !errors.Is(err, core.ErrStopped) {
			t.Errorf("Add after the end: %v, want ErrStopped", err)
		}
	})
}

// TestNilsAreErrors checks that the nil values left by an ignored error are rejected with an error.
func TestNilsAreErrors(t *testing.T) {
	var nilStore *coretest.Store
	if _, err := core.New(nilStore, core.Options{}); err == nil {
		t.Error("New accepted an interface that holds a nil store")
	}

	s, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var nilSchedule *cron.Schedule
	err = s.Add(core.Job{Name: "nil", Schedule: nilSchedule, Handler: func(context.Context, core.Run) error { return nil }})
	if err == nil || !strings.Contains(err.Error(), "cron.Parse") {
		t.Errorf("Add of a nil schedule: %v", err)
	}
}

// misbehavingStore is a store whose calls do something other than return normally.
type misbehavingStore struct {
	store.Store
	instead func() error
}

func (s misbehavingStore) Describe(context.Context) (store.Description, error) {
	return store.Description{}, s.instead()
}

func (s misbehavingStore) History(context.Context, store.HistoryRequest) (store.HistoryAnswer, error) {
	return store.HistoryAnswer{}, s.instead()
}

// unprintablePanic is a panic value that panics every time it is printed.
type unprintablePanic struct{}

func (s unprintablePanic) Error() string { panic(s) }

// TestStoreThatDoesNotAnswerItsCaller checks that New and History return an error in time, even if
// the store ignores its context.
func TestStoreThatDoesNotAnswerItsCaller(t *testing.T) {
	for name, tt := range map[string]struct {
		instead func(over <-chan struct{}) error
		want    string
		hangs   bool
	}{
		"hangs":               {func(over <-chan struct{}) error { <-over; return nil }, "did not return", true},
		"its error hangs":     {func(<-chan struct{}) error { return slowError{time.Hour} }, "did not return", true},
		"panics":              {func(<-chan struct{}) error { panic("a bug in the store") }, "panicked: a bug in the store", false},
		"panics with a panic": {func(<-chan struct{}) error { panic(unprintablePanic{}) }, "panicked: schedulertest.unprintablePanic", false},
		"its error panics":    {func(<-chan struct{}) error { return unprintablePanic{} }, "panicked: schedulertest.unprintablePanic", false},
		"ends its goroutine":  {func(<-chan struct{}) error { runtime.Goexit(); return nil }, "called runtime.Goexit", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Hour) // let the blocked error methods return
				over := make(chan struct{})
				defer close(over)
				st := misbehavingStore{coretest.NewStore(store.KindLease), func() error { return tt.instead(over) }}
				check := func(call string, began time.Time, err error, wantDuration time.Duration) {
					if err == nil || !strings.Contains(err.Error(), tt.want) || errors.Is(err, context.DeadlineExceeded) != tt.hangs {
						t.Errorf("%s says %v, want %q", call, err, tt.want)
					}
					if !tt.hangs {
						wantDuration = 0
					}
					if took := time.Since(began); took != wantDuration {
						t.Errorf("%s took %v, want %v", call, took, wantDuration)
					}
				}

				began := time.Now()
				_, err := core.New(st, core.Options{})
				check("New", began, err, 10*time.Second)

				s, err := core.New(describableStore{st}, core.Options{})
				if err != nil {
					t.Fatal(err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
				defer cancel()
				began = time.Now()
				_, err = s.History(ctx, "job", 10)
				check("History", began, err, 4*time.Second) // the timeout, and a second of grace
			})
		})
	}
}

// describableStore is a misbehavingStore whose Describe works normally.
type describableStore struct{ misbehavingStore }

func (d describableStore) Describe(ctx context.Context) (store.Description, error) {
	return d.Store.Describe(ctx)
}
