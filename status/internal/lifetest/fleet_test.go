package lifetest

import (
	"context"
	"errors"
	"fmt"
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
	scheduler *core.Scheduler
	startedAt time.Time
	job       *core.Job // nil after the step "remove"
	otherJob  string    // the name of the job that the step "busy" runs
	handlers  int       // how many are running, of both jobs
	busyFor   time.Duration

	outages  spans // in which the instance could not reach the store
	isCutOff atomic.Bool
	hangs    atomic.Bool // a call to an unreachable store waits instead of failing

	cancel     context.CancelFunc // starts the shutdown
	done       chan struct{}      // closed when Run has returned
	isStopping bool
	alive      context.Context // done after a crash
	die        context.CancelFunc
	hasCrashed atomic.Bool
}

// crash stops the instance without letting another call reach the store.
func (in *instance) crash() {
	in.hasCrashed.Store(true)
	in.die()
	in.cancel()
}

// send is the network between the instance and the store.
func (in *instance) send(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
	for in.isCutOff.Load() && in.hangs.Load() && !in.hasCrashed.Load() {
		if wait.For(ctx, time.Second) != nil {
			return nil, store.ErrUnavailable
		}
	}
	if in.isCutOff.Load() || in.hasCrashed.Load() {
		return nil, store.ErrUnavailable
	}
	return call(ctx)
}

// work lets d pass in a handler. A crash ends the handler immediately, whatever Grace is.
func (in *instance) work(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()

	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-in.alive.Done():
		return in.alive.Err()
	}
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

// changeNetwork plays a step that makes the store unreachable, or reachable again.
func (l *life) changeNetwork(verb string) {
	affected := l.instances
	if verb == "cut-one" { // only the first instance loses the store
		affected = affected[:min(len(affected), 1)]
	} else {
		l.isStoreDown = verb != "store-up"
	}

	for _, in := range affected {
		in.outages.set(verb != "store-up")
		in.isCutOff.Store(verb != "store-up")
		in.hangs.Store(verb == "store-hangs")
	}
	l.recordService()
}

// recordService records whether an instance can start a run of the job from now on.
func (l *life) recordService() {
	canStartRun := func(in *instance) bool {
		isUp := !in.isStopping && !in.hasCrashed.Load()
		hasCapacity := l.maxRuns == 0 || in.handlers < l.maxRuns
		return isUp && hasCapacity && in.job != nil && !in.isCutOff.Load()
	}
	l.unserved.set(!slices.ContainsFunc(l.instances, canStartRun))
}

// changeFleet plays a step that starts, stops or reloads instances.
func (l *life) changeFleet(verb string, d time.Duration) {
	// A process cannot start without the store, and a rollout that the store does not see has no clear time.
	isRollout := slices.Contains([]string{"up", "ensure", "deploy", "canary", "reload"}, verb)
	if isRollout && (l.isStoreDown || slices.ContainsFunc(l.instances, func(in *instance) bool { return in.isCutOff.Load() })) {
		return
	}

	switch verb {
	case "up": // one more instance; the first gets the edited job
		if !l.isHosted() {
			l.stopInstances(0, len(l.instances))
			l.adoptEdits()
		}
		l.addInstance(l.job)
	case "ensure": // an instance, if none has the job
		if !l.isHosted() {
			l.changeFleet("up", 0)
		}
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
	case "crash-one": // the first instance crashes, and does not restart
		if len(l.instances) > 0 {
			l.instances[0].crash()
			l.instances = l.instances[1:]
		}
	case "busy": // with "max-runs", another job takes each idle instance's capacity for d
		for _, in := range l.instances {
			if l.maxRuns > 0 && in.handlers == 0 {
				in.busyFor = d
				go in.scheduler.RunNow(in.alive, in.otherJob, 0, core.By{Who: "lee"})
			}
		}
	}
	l.sleep(0)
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

func (l *life) addInstance(job core.Job) {
	in := l.startInstance(&job)
	l.instances = append(l.instances, in)
	l.sleep(time.Second) // the instance registers the job
}

func (l *life) stopInstances(from, to int) {
	stopping := l.instances[from:to]
	for _, in := range stopping {
		in.isStopping = true
		in.cancel()
	}
	for _, in := range stopping {
		l.letRun(func() { <-in.done })
	}
	l.instances = slices.Delete(l.instances, from, to)
}

func (l *life) restartCrashed() {
	for i, in := range l.instances {
		if in.hasCrashed.Load() && !l.isStoreDown {
			l.instances[i] = l.startInstance(in.job)
			l.recordService()
		}
	}
}

func (l *life) startInstance(job *core.Job) *instance {
	// Go orders the timers of one instant randomly, so keep the instances' timers apart.
	l.sleep(time.Duration(1 + l.random.Int64N(int64(time.Second))))

	seed := l.random.Uint64()
	newSource := func() rand.Source { return &jitterSource{seed: seed} }
	ctx, cancel := context.WithCancel(wait.WithSource(context.Background(), newSource))
	l.started++
	in := &instance{startedAt: time.Now(), cancel: cancel, done: make(chan struct{}), otherJob: fmt.Sprint("other-", l.started)}
	in.alive, in.die = context.WithCancel(context.Background())

	var err error
	options := core.Options{Logger: slog.New(slog.DiscardHandler), Grace: l.grace, MaxRuns: l.maxRuns}
	in.scheduler, err = core.New(&wrap.Store{To: l.store, By: in.send}, options)
	l.must(err)
	l.loadJob(in, job)

	go func() {
		defer close(in.done)
		_ = in.scheduler.Run(ctx) // fails if a handler ignores its context, or a result cannot be recorded
	}()
	l.t.Cleanup(func() { <-in.done })
	return in
}

// loadJob gives the instance the job, or removes the job if it is nil.
func (l *life) loadJob(in *instance, job *core.Job) {
	in.job = job

	var jobs []core.Job
	if job != nil {
		withHandler := *job
		withHandler.Handler = func(ctx context.Context, run core.Run) error {
			return l.handle(ctx, &call{Run: run, in: in, schedule: job.Schedule})
		}
		jobs = append(jobs, withHandler)
	}
	if l.maxRuns > 0 {
		occupy := func(ctx context.Context, _ core.Run) error { return l.occupy(ctx, in) }
		jobs = append(jobs, core.Job{Name: in.otherJob, Schedule: core.Manual, Handler: occupy})
	}

	var err error
	l.letRun(func() { err = in.scheduler.Sync("", jobs) })
	l.must(err)
}

// occupy is the handler of an instance's other job.
func (l *life) occupy(ctx context.Context, in *instance) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.lastHandlerAt = time.Now()
	l.tracef("%s: started", in.otherJob)
	return l.runHandler(ctx, in, in.busyFor)
}

// runHandler takes a unit of the instance's capacity for d, during which it releases l.mu.
func (l *life) runHandler(ctx context.Context, in *instance, d time.Duration) error {
	in.handlers++
	l.recordService()

	l.mu.Unlock()
	err := in.work(ctx, d)
	l.mu.Lock()

	in.handlers--
	l.recordService()
	return err
}

// handle is the job's handler. It behaves as the last step says, and records the call.
func (l *life) handle(ctx context.Context, c *call) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.recordStart(c)
	l.tracef("%s: started", c)
	l.verifyStart(c)

	behaviour := l.behaviour
	takes := l.takes
	if behaviour == "hang" {
		takes = 365 * 24 * time.Hour
	}

	err := l.runHandler(ctx, c.in, takes)
	switch {
	case err != nil:
	case behaviour == "fail":
		err = errors.New("disk full")
	case behaviour == "die":
		c.in.crash()
		l.recordService()
	}

	l.recordEnd(c, err)
	l.tracef("%s: %s", c, c.result)
	return err
}

func (c *call) String() string {
	text := fmt.Sprintf("slot %s, attempt %d", clock(c.ScheduledAt), c.Attempt)
	switch {
	case c.Retry > 0:
		text += fmt.Sprint(" of retry ", c.Retry)
	case c.Rerun:
		text += " of a repeat"
	case c.Manual:
		text += " of a manual run"
	}
	return text
}
