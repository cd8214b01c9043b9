package lifetest

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// instance is one process of the service.
type instance struct {
	scheduler  *core.Scheduler
	job        *core.Job // nil after the step "remove"
	cancel     context.CancelFunc
	done       chan struct{} // closed when Run has returned
	hasCrashed atomic.Bool
}

// crash stops the instance without letting another call reach the store.
func (in *instance) crash() {
	in.hasCrashed.Store(true)
	in.cancel()
}

func (in *instance) stop() {
	in.cancel()
	<-in.done
}

// jitterSource derives an instance's random delays from a seed and the virtual time. Go does not
// repeat the order of the events of one instant, and that order can change how many numbers an
// instance draws. With a plain sequence, all later delays would then differ.
type jitterSource struct {
	seed     uint64
	seededAt time.Time
	pcg      rand.PCG
}

func (s *jitterSource) Uint64() uint64 {
	if now := time.Now(); !now.Equal(s.seededAt) {
		s.seededAt = now
		s.pcg.Seed(s.seed, uint64(now.UnixNano()))
	}
	return s.pcg.Uint64()
}

// changeFleet plays a step that starts, stops or reloads instances.
func (l *life) changeFleet(verb string, d time.Duration) {
	switch verb {
	case "up": // one more instance
		l.adoptEdits()
		l.addInstance(l.job)
	case "deploy": // a new instance runs beside the old ones for d, and then replaces them
		l.deploy(d, false)
	case "canary": // like a deploy, but the old instances remain
		l.deploy(d, true)
	case "reload": // the running instances get the edited job
		if len(l.instances) > 0 {
			l.adoptEdits()
		}
		for _, in := range l.instances {
			l.loadJob(in, new(l.job))
		}
	case "remove": // the instances keep running without the job
		for _, in := range l.instances {
			l.loadJob(in, nil)
		}
	case "down": // all instances shut down gracefully
		l.stopInstances(0, len(l.instances))
	case "crash", "blackout": // all instances crash; after "crash" they restart in a minute
		for _, in := range l.instances {
			in.crash()
		}
		if verb == "blackout" {
			l.instances = nil
		}
	}
}

func (l *life) deploy(d time.Duration, rollsBack bool) {
	old := len(l.instances)
	if old == 0 {
		l.changeFleet("up", 0)
		return
	}

	l.recordRollout()
	l.isMixed = true
	l.addInstance(l.edited)
	l.wait(d)

	if rollsBack && l.isHosted() {
		l.stopInstances(old, old+1)
		l.recordRollout()
		l.edited = l.job
	} else {
		l.stopInstances(0, old)
		l.adoptEdits()
	}
	l.isMixed = false
	l.deployedAt = time.Now()
}

// adoptEdits makes the edited job the deployed one.
func (l *life) adoptEdits() {
	l.recordRollout()
	if l.job.Schedule != nil {
		l.previous = l.job.Schedule
	}
	l.job = l.edited
}

// isHosted reports whether an instance has the deployed job.
func (l *life) isHosted() bool { return len(l.instances) > 0 && l.instances[0].job != nil }

func (l *life) addInstance(job core.Job) { l.instances = append(l.instances, l.startInstance(&job)) }

func (l *life) stopInstances(from, to int) {
	for _, in := range l.instances[from:to] {
		l.letRun(in.stop)
	}
	l.instances = slices.Delete(l.instances, from, to)
}

func (l *life) restartCrashed() {
	for i, in := range l.instances {
		if in.hasCrashed.Load() {
			l.instances[i] = l.startInstance(in.job)
		}
	}
}

func (l *life) startInstance(job *core.Job) *instance {
	// Go orders the timers of one instant randomly, so keep the instances' timers apart.
	l.sleep(time.Duration(1 + l.random.Int64N(int64(time.Second))))

	seed := l.random.Uint64()
	newSource := func() rand.Source { return &jitterSource{seed: seed} }
	ctx, cancel := context.WithCancel(wait.WithSource(context.Background(), newSource))
	in := &instance{cancel: cancel, done: make(chan struct{})}
	failAfterCrash := func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		if in.hasCrashed.Load() {
			return nil, store.ErrUnavailable
		}
		return call(ctx)
	}

	var err error
	link := &wrap.Store{To: l.store, By: failAfterCrash}
	in.scheduler, err = core.New(link, core.Options{Logger: slog.New(slog.DiscardHandler)})
	l.must(err)
	l.loadJob(in, job)

	go func() {
		defer close(in.done)
		_ = in.scheduler.Run(ctx) // fails only if a handler ignores its context
	}()
	l.t.Cleanup(in.stop)
	return in
}

// loadJob gives the instance the job, or removes the job if it is nil.
func (l *life) loadJob(in *instance, job *core.Job) {
	in.job = job

	var jobs []core.Job
	if job != nil {
		withHandler := *job
		withHandler.Handler = func(ctx context.Context, run core.Run) error {
			return l.handle(ctx, in, &call{Run: run, schedule: job.Schedule.String()})
		}
		jobs = append(jobs, withHandler)
	}

	var err error
	l.letRun(func() { err = in.scheduler.Sync("", jobs) })
	l.must(err)
}

// handle is the job's handler. It behaves as the last step says, and records the call.
func (l *life) handle(ctx context.Context, in *instance, c *call) error {
	l.mu.Lock()
	l.recordStart(c)
	l.tracef("slot %s, attempt %d: started", c.ScheduledAt.UTC().Format("15:04"), c.Attempt)
	behaviour := l.behaviour
	takes := l.takes
	l.mu.Unlock()

	err := behave(ctx, in, behaviour, takes)

	l.mu.Lock()
	defer l.mu.Unlock()
	l.recordEnd(c, err, in.hasCrashed.Load())
	l.tracef("slot %s, attempt %d: %s", c.ScheduledAt.UTC().Format("15:04"), c.Attempt, c.result)
	return err
}

func behave(ctx context.Context, in *instance, behaviour string, takes time.Duration) error {
	if behaviour == "hang" {
		<-ctx.Done()
		return context.Cause(ctx)
	}
	if wait.For(ctx, takes) != nil {
		return context.Cause(ctx)
	}

	switch behaviour {
	case "fail":
		return errors.New("disk full")
	case "die":
		in.crash()
	}
	return nil
}
