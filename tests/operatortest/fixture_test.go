package operatortest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// report is the name of the job in tests that have only one.
const report = "report"

// fixture is one namespace, with an operator and a record of what its instances have done.
type fixture struct {
	*testing.T
	ctx   context.Context
	store store.Store       // for instances
	op    operator.Operator // its store repeats calls that fail

	runs   list[core.Run] // in the order in which the handlers started
	events list[core.Event]
	log    logLines
}

func newFixture(t *testing.T, s store.Store) *fixture {
	f := &fixture{T: t, ctx: t.Context(), store: s}
	f.op = operator.Operator{Store: &wrap.Store{To: s, By: retryCall}, Who: "kim", Why: "maintenance", AckTimeout: await.Timeout}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("log of the instances:\n%s", strings.Join(f.log.all(), ""))
		}
	})
	return f
}

// retryCall repeats a store call that may have failed because the machine stalled.
func retryCall(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
	deadline := time.Now().Add(await.Timeout)
	for {
		answer, err := call(ctx)
		transient := errors.Is(err, store.ErrUnknown) || errors.Is(err, store.ErrNotApplied)
		mayRepeat := transient && !errors.Is(err, store.ErrInvalid)
		if !mayRepeat || time.Now().After(deadline) {
			return answer, err
		}

		if wait.For(ctx, 200*time.Millisecond) != nil {
			return answer, err
		}
	}
}

// list is a slice that is safe for concurrent use.
type list[T any] struct {
	mu    sync.Mutex
	items []T
}

func (l *list[T]) add(item T) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = append(l.items, item)
}

func (l *list[T]) all() []T {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.items)
}

type logLines struct{ list[string] }

func (l *logLines) Write(line []byte) (int, error) {
	l.add(string(line))
	return len(line), nil
}

// schedule has the given slots, in ascending order. Schedules with the same name count as the same
// schedule. A test can therefore choose a slot while no instance is running and give it to the next
// instance, and need not reach a step before a slot that was fixed in advance.
type schedule struct {
	name  string
	slots []int64
}

func nightly(slots ...int64) schedule { return schedule{"nightly", slots} }

func (s schedule) String() string        { return s.name }
func (s schedule) MinGap() time.Duration { return 24 * time.Hour }

func (s schedule) Next(after time.Time) time.Time {
	if i, _ := slices.BinarySearch(s.slots, after.UnixMilli()+1); i < len(s.slots) {
		return store.Time(s.slots[i])
	}
	return time.Time{}
}

func (s schedule) Prev(at time.Time) time.Time {
	if i, _ := slices.BinarySearch(s.slots, at.UnixMilli()+1); i > 0 {
		return store.Time(s.slots[i-1])
	}
	return time.Time{}
}

// frequentSweeps is a job without slots. Its short lease makes an instance read the namespace
// record every two seconds, while the jobs that run keep leases that outlast a stall.
var frequentSweeps = core.Job{Name: "idle", Schedule: nightly(), Timing: core.Timing{Lease: 2 * time.Second}}

type instance struct {
	*core.Scheduler
	stop         func() // shuts the instance down and waits for Run to return
	disconnected atomic.Bool
}

// kill stops the instance without letting it write to the store.
func (in *instance) kill() {
	in.disconnected.Store(true)
	in.stop()
}

// start starts an instance and waits until its jobs are registered.
func (f *fixture) start(name string, jobs ...core.Job) *instance {
	f.Helper()
	return f.startWithClock(name, time.Now, jobs...)
}

func (f *fixture) startWithClock(name string, now func() time.Time, jobs ...core.Job) *instance {
	f.Helper()
	in := &instance{}
	connection := &wrap.Store{To: f.store, By: func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		if in.disconnected.Load() {
			return nil, store.ErrUnavailable
		}
		return call(ctx)
	}}

	await.Success(f, "the store describes itself", func() (err error) {
		in.Scheduler, err = core.New(connection, core.Options{
			Instance: name, Now: now, OnEvent: f.events.add,
			Logger: slog.New(slog.NewTextHandler(&f.log, nil)).With("on", name),
			Timing: core.Timing{Jitter: core.Disabled, Lease: time.Minute, StopTimeout: 5 * time.Minute},
		})
		return err
	})
	for _, job := range jobs {
		f.add(in, job)
	}

	ctx, cancel := context.WithCancel(f.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		if err := in.Run(ctx); err != nil && !in.disconnected.Load() {
			f.Errorf("instance %s: %v", name, err)
		}
	})
	in.stop = func() {
		cancel()
		running.Wait()
	}
	f.Cleanup(in.stop)

	for _, job := range jobs {
		f.poll("the registration of "+job.Name, func() bool {
			d := f.records(job.Name).Jobs[job.Name].Value.Definition
			return d != nil && d.Schedule == job.Schedule.String()
		})
	}
	return in
}

// add adds a job whose runs are recorded. Without a handler, its runs succeed immediately.
func (f *fixture) add(in *instance, job core.Job) {
	f.Helper()
	handler := job.Handler
	job.Handler = func(ctx context.Context, run core.Run) error {
		f.runs.add(run)
		if handler == nil {
			return nil
		}
		return handler(ctx, run)
	}
	f.check(nil, in.Add(job))
}

// check ends the test if err is not nil. Its first parameter takes a result that is not needed.
func (f *fixture) check(_ any, err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// poll is like await.Until with fewer checks, for conditions that call the store.
func (f *fixture) poll(what string, condition func() bool) {
	f.Helper()
	await.Until(f, what, func() bool {
		if condition() {
			return true
		}
		time.Sleep(200 * time.Millisecond)
		return false
	})
}

func (f *fixture) records(jobs ...string) control.Snapshot {
	f.Helper()
	records, err := operator.Read(f.ctx, f.op.Store, jobs...)
	f.check(nil, err)
	return records
}

// awaitTime waits until the store's clock and the local clock have passed the given time.
func (f *fixture) awaitTime(at int64) {
	f.Helper()
	time.Sleep(time.Until(store.Time(at + 1)))
	f.poll("the store's clock to advance", func() bool { return f.records().Now > at })
}

// passSlot returns a time that follows every earlier step and precedes every later step.
func (f *fixture) passSlot() int64 {
	f.Helper()
	const margin = 250 // milliseconds, for stores that estimate their time
	slot := max(f.records().Now, time.Now().UnixMilli()) + margin
	f.awaitTime(slot + margin)
	return slot
}

// request requests a manual run with the given reason.
func (f *fixture) request(why string, req operator.TriggerRequest) operator.Triggered {
	f.Helper()
	op := f.op
	op.Why = why
	triggered, err := operator.Trigger(f.ctx, op, req, overview.TriggerSchedule)
	f.check(nil, err)
	return triggered
}

// awaitStart waits until the request is closed as started and its handler has started.
func (f *fixture) awaitStart(triggered operator.Triggered) core.Run {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.ctx, 2*await.Timeout)
	defer cancel()
	_, err := triggered.Await(ctx, f.op, func(string) {})
	if err != nil && ctx.Err() != nil {
		inconclusive.Fatalf(f, "timed out waiting for the manual run: %v", err)
	}
	f.check(nil, err)

	by := "kim: " + triggered.Request.Why
	return f.awaitRun("the handler of the manual run", func(r core.Run) bool { return r.By == by })
}

// trigger runs the job report manually. An instance serves a request only after it has decided on
// catch-up and takeovers, so tests also use trigger to show that neither has happened.
func (f *fixture) trigger(why string) core.Run {
	f.Helper()
	return f.awaitStart(f.request(why, operator.TriggerRequest{Job: report}))
}

func (f *fixture) awaitRun(what string, match func(core.Run) bool) core.Run {
	f.Helper()
	await.Until(f, what, func() bool { return slices.ContainsFunc(f.runs.all(), match) })
	runs := f.runs.all()
	return runs[slices.IndexFunc(runs, match)]
}

func (f *fixture) awaitSlot(slot int64) core.Run {
	f.Helper()
	return f.awaitRun("the run of the scheduled slot", func(r core.Run) bool { return r.Slot == slot && !r.Manual })
}

// awaitSkip waits until an instance has skipped a slot of the job that follows the given time. It
// fails if such a slot starts instead.
func (f *fixture) awaitSkip(job string, reason core.SkipReason, after int64) {
	f.Helper()
	await.Until(f, fmt.Sprintf("a slot of %s to be skipped as %s", job, reason), func() bool {
		for _, r := range f.runs.all() {
			if r.Job == job && r.Slot > after {
				f.Fatalf("%+v started; want its slot skipped as %s", r, reason)
			}
		}
		return slices.ContainsFunc(eventsOf[core.Skipped](f), func(e core.Skipped) bool {
			return e.Job == job && e.Reason == reason && e.Last > after
		})
	})
}

func eventsOf[E core.Event](f *fixture) (events []E) {
	for _, event := range f.events.all() {
		if e, ok := event.(E); ok {
			events = append(events, e)
		}
	}
	return events
}

// wantRuns checks all handler starts so far. A manual run is described by its requester and any
// other run by its reason, followed by the attempt.
func (f *fixture) wantRuns(want ...string) {
	f.Helper()
	var got []string
	for _, r := range f.runs.all() {
		label := r.Reason.String()
		if r.Manual {
			label = r.By
		}
		got = append(got, fmt.Sprintf("%s #%d", label, r.Attempt))
	}

	if !slices.Equal(got, want) {
		f.Errorf("runs = %q, want %q", got, want)
	}
}

// list returns the jobs as the command and the status page list them.
func (f *fixture) list(names ...string) []overview.Job {
	f.Helper()
	jobs, err := overview.List(f.ctx, f.op.Store, names)
	f.check(nil, err)
	return jobs
}

func (f *fixture) history() []store.Attempt {
	f.Helper()
	attempts, err := operator.History(f.ctx, f.op.Store, report, store.MaxHistory)
	f.check(nil, err)
	return attempts
}

// wantHoles checks the reasons that tools will give, after the given time, for the slots of the job
// report that did not run.
func (f *fixture) wantHoles(s schedule, after time.Duration, want ...string) {
	f.Helper()
	job := f.list(report)[0]
	job.Now += after.Milliseconds()

	var got []string
	for _, hole := range job.FindHoles(s, f.history(), store.MaxHistory, true) {
		got = append(got, hole.Why)
	}
	if !slices.Equal(got, want) {
		f.Errorf("after %v, the slots that did not run are shown as %q, want %q", after, got, want)
	}
}

// untilCancelled is a handler that runs until its context is cancelled.
func untilCancelled(ctx context.Context, _ core.Run) error {
	<-ctx.Done()
	return context.Cause(ctx)
}
