package schedulertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// The driver's tests run in synctest bubbles: the clock is virtual and advances only when all
// goroutines are blocked, and a leaked goroutine fails the test. Time starts at midnight UTC on
// 2000-01-01.

// world is a store with its instances.
type world struct {
	t  *testing.T
	st *model.Store
	wg sync.WaitGroup

	withControl bool              // true by default, as on every bundled lease store; see controlLink
	mode        *supervision.Mode // nil unless instances are supervised
	intercept   wrap.Func         // if not nil, handles the calls of all instances at the store

	over chan struct{} // closed at the end of the test, to unblock killed and hung goroutines

	mu   sync.Mutex
	runs []ran
}

// ran records one execution of a handler.
type ran struct {
	core.Run
	begin, end time.Time // end is zero while the handler runs
	cause      error     // the cause of its context's cancellation
}

func newWorld(t *testing.T, o model.Options) *world {
	w := &world{t: t, st: model.New(o), withControl: true, over: make(chan struct{})}
	t.Cleanup(func() { // in the bubble, before it ends
		close(w.over)
		w.wg.Wait()
	})
	return w
}

// instance is a process of the service.
type instance struct {
	*core.Scheduler
	w    *world
	link *link
	stop context.CancelFunc
	err  chan error // what Run returned

	mu     sync.Mutex
	events []core.Event
}

// start starts an instance with these jobs.
func (w *world) start(o core.Options, jobs ...core.Job) *instance {
	w.t.Helper()
	in := &instance{w: w, link: &link{Store: w.st, over: w.over}, err: make(chan error, 1)}
	if w.intercept != nil {
		in.link.Store = &wrap.Store{To: w.st, By: w.intercept}
	}
	if o.OnEvent == nil {
		o.OnEvent = in.note
	}
	o.Logger = cmp.Or(o.Logger, discard)
	var st store.Store = in.link
	if w.withControl {
		st = controlLink{in.link}
	}

	s, err := core.New(st, o)
	if err != nil {
		w.t.Fatal(err)
	}
	in.Scheduler = s
	for _, j := range jobs {
		if err := s.Add(j); err != nil {
			w.t.Fatal(err)
		}
	}

	ctx, cancel := context.WithCancel(context.Background())
	if w.mode != nil {
		ctx = context.WithValue(ctx, supervision.Key{}, *w.mode)
	}
	in.stop = cancel
	w.wg.Go(func() { in.err <- s.Run(ctx) })
	w.wg.Go(func() { // no instance outlives the test
		<-w.over
		cancel()
	})
	return in
}

func (in *instance) note(e core.Event) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.events = append(in.events, e)
}

// eventsOf returns the events of one type that have been emitted so far.
func eventsOf[T core.Event](in *instance) []T {
	in.mu.Lock()
	defer in.mu.Unlock()
	var of []T
	for _, e := range in.events {
		if e, ok := e.(T); ok {
			of = append(of, e)
		}
	}
	return of
}

// kill makes the instance look killed to the others: its calls no longer reach the store. Its
// goroutines continue until the end of the test.
func (in *instance) kill() {
	in.link.set(cut)
	in.link.dead.Store(true)
}

// working returns a handler that runs for the given time unless it is cancelled.
func (w *world) working(d time.Duration) core.Handler {
	return func(ctx context.Context, run core.Run) error {
		i := w.began(run)
		var err error
		select {
		case <-time.After(d):
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		w.ended(i, err)
		return err
	}
}

// began records the start of a handler, and returns the index to pass to ended.
func (w *world) began(run core.Run) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runs = append(w.runs, ran{Run: run, begin: time.Now()})
	return len(w.runs) - 1
}

func (w *world) ended(i int, cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.runs[i].end = time.Now()
	w.runs[i].cause = cause
}

func (w *world) ran() []ran {
	w.mu.Lock()
	defer w.mu.Unlock()
	return append([]ran(nil), w.runs...)
}

// history returns a job's history as text, oldest first. For example, "0s/1 success" is the first
// attempt of the slot at midnight.
func (w *world) history(job string) []string {
	w.t.Helper()
	ans, err := w.st.History(context.Background(), store.HistoryRequest{Job: job, Limit: 10_000})
	if err != nil {
		w.t.Fatal(err)
	}

	var lines []string
	for _, a := range slices.Backward(ans.Attempts) {
		line := fmt.Sprintf("%v/%d %v", since(store.Time(a.Slot)), a.Attempt, a.Status)
		if a.HandedOver {
			line += " handed-over"
		}
		lines = append(lines, line)
	}
	return lines
}

// midnight is when time begins in a bubble.
var midnight = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// since returns the time from midnight to t.
func since(t time.Time) time.Duration { return t.Sub(midnight) }

// at sleeps until the given time after midnight.
func at(d time.Duration) { time.Sleep(time.Until(midnight.Add(d))) }

// wantError checks that err matches the given class and contains the given texts.
func wantError(t *testing.T, err, class error, says ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Errorf("error is %v, want one that matches %v", err, class)
		return
	}
	for _, text := range says {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("error %q does not contain %q", err, text)
		}
	}
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// hourly is a job that is due at 01:00, without jitter.
func hourly(h core.Handler) core.Job {
	return core.Job{Name: "job", Schedule: core.Every(time.Hour), Handler: h, Timing: core.Timing{Jitter: core.Disabled, CatchUp: core.Disabled}}
}
