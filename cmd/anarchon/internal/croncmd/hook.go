package croncmd

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/shell"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/supervision"
)

const (
	hookTimeout   = time.Minute
	hookKillDelay = 2 * time.Second
	// maxRunningHooks keeps a burst of failures from flooding the host and the mail server.
	maxRunningHooks = 8
	// maxWaitingHooks bounds the memory of reports when hooks are slower than failures.
	maxWaitingHooks = 10_000
	// maxStoreReads bounds the concurrent reads of histories and stop requests.
	maxStoreReads = 8
	// recentAttempts is how many attempts are searched for the runs that a grant has closed.
	recentAttempts = 20
	// recentOverlappingAttempts replaces it if newer runs can have started beside the crashed one.
	recentOverlappingAttempts = 200
	// A failed search is repeated after historyRetryDelay, which doubles each time.
	historyRetryDelay = time.Second
	maxHistoryTries   = 10
)

var (
	errHookTimeout  = errors.New("the time limit of " + store.FormatDuration(hookTimeout) + " has passed")
	errHookShutdown = errors.New("the time for the shutdown has passed")
	errHookBacklog  = errors.New("too many failures are waiting for the command; make it faster")
)

// failureHook runs the command of -on-failure, apart from the runs that it reports.
type failureHook struct {
	script    string
	inherited []string
	log       *slog.Logger
	history   func(ctx context.Context, job string, limit int) ([]store.Attempt, error)
	store     store.Store
	runner    *shell.Runner // not the jobs' runner, whose background work ends earlier in a shutdown

	ctx            context.Context // done when the shutdown has no time left
	cancel         context.CancelCauseFunc
	stopping       chan struct{} // closed when the scheduler has stopped, so a failed read is not repeated
	tasks          sync.WaitGroup
	waiting        atomic.Int64
	running, reads chan struct{} // semaphores

	mu   sync.Mutex
	jobs map[string]crontab.Job // by name; a removed job stays, because its last run may still fail
}

// newFailureHook returns a hook that the caller must close.
func newFailureHook(script string, inherited []string, scheduler *core.Scheduler, st store.Store, log *slog.Logger) (*failureHook, error) {
	runner, err := shell.New(log.With("hook", "on-failure"))
	if err != nil {
		return nil, err
	}
	h := &failureHook{
		script: script, inherited: inherited, log: log, history: scheduler.History, store: st, runner: runner,
		running: make(chan struct{}, maxRunningHooks), reads: make(chan struct{}, maxStoreReads),
		jobs: make(map[string]crontab.Job), stopping: make(chan struct{}),
	}
	h.ctx, h.cancel = context.WithCancelCause(context.Background())
	return h, nil
}

// setJob records the user and the variables with which the job's failures are reported.
func (h *failureHook) setJob(job crontab.Job) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.jobs[job.Name] = job
}

// notify handles a notice of the scheduler without blocking.
func (h *failureHook) notify(n supervision.Notice) {
	h.mu.Lock()
	job := h.jobs[n.Job]
	h.mu.Unlock()
	h.tasks.Go(func() {
		if n.Kind != supervision.Granted {
			if f := failureOf(n); f.cause != causeDied || !h.wasStopped(f) {
				h.report(job, f)
			}
			return
		}
		for _, f := range closedBy(n.Job, store.Token(n.Token), h.readHistory(job)) {
			if h.wasStopped(f) {
				continue
			}
			h.log.Error("run died: a newer run closed it", "job", f.job, "slot", f.slotText(), "attempt", f.attempt, "err", f.reason)
			h.tasks.Go(func() { h.report(job, f) })
		}
	})
}

// wasStopped reports whether a stop request names the run that this host has closed. It returns false
// if the requests cannot be read, because a needless report is better than a lost one.
func (h *failureHook) wasStopped(f failure) bool {
	h.reads <- struct{}{}
	defer func() { <-h.reads }()
	ctx, cancel := context.WithTimeout(h.ctx, ReadTimeout)
	defer cancel()
	records, err := operator.Read(ctx, h.store)
	return err == nil && records.Namespace.Value.Cancellation(f.job, f.slot) != nil
}

// readHistory returns the job's newest attempts, or nil if maxHistoryTries reads have failed.
func (h *failureHook) readHistory(job crontab.Job) []store.Attempt {
	limit := recentAttempts
	if job.Timing.Overlap == core.OverlapAllow {
		limit = recentOverlappingAttempts
	}
	for try, isLastTry := 1, false; ; try++ {
		h.reads <- struct{}{}
		ctx, cancel := context.WithTimeout(h.ctx, ReadTimeout)
		history, err := h.history(ctx, job.Name, limit)
		cancel()
		<-h.reads
		if err == nil {
			return history
		}
		if isLastTry || errors.Is(err, store.ErrInvalid) {
			h.log.Warn("cannot read the history: -on-failure may miss a crashed run of the job", "job", job.Name, "err", err)
			return nil
		}
		select {
		case <-time.After(historyRetryDelay << (try - 1)):
			isLastTry = try+1 == maxHistoryTries
		case <-h.stopping:
			isLastTry = true
		}
	}
}

// report runs the command for f, and logs its failure.
func (h *failureHook) report(job crontab.Job, f failure) {
	if err := h.run(job, f); err != nil {
		h.log.Error("the -on-failure command failed: nobody may have been notified", "job", f.job, "slot", f.slotText(), "cause", string(f.cause), "err", err)
	}
}

func (h *failureHook) run(job crontab.Job, f failure) error {
	defer h.waiting.Add(-1)
	if h.waiting.Add(1) > maxWaitingHooks {
		return errHookBacklog
	}
	h.running <- struct{}{}
	defer func() { <-h.running }()
	if h.ctx.Err() != nil {
		return context.Cause(h.ctx)
	}
	ctx, cancel := context.WithTimeoutCause(h.ctx, hookTimeout, errHookTimeout)
	defer cancel()
	// The shell is always /bin/sh, because one command serves lines with different values of SHELL.
	return h.runner.Run(ctx, shell.Command{
		Job: job.Name, Slot: store.Time(f.slot), Script: h.script, Input: f.report(), User: job.User,
		Timeout: hookTimeout, KillAfter: hookKillDelay, CrashKillAfter: hookKillDelay,
		Env: slices.Concat(baseEnv(job, h.inherited), job.Env, f.env()),
	})
}

// finish waits until the deadline for the hooks and their background work, such as a delivery of
// sendmail, and then terminates them. The scheduler must have stopped.
func (h *failureHook) finish(deadline time.Time) {
	close(h.stopping)
	defer time.AfterFunc(time.Until(deadline), func() { h.cancel(errHookShutdown) }).Stop()
	awaitUntil(deadline.Add(hookKillDelay+exitMargin), func() {
		h.tasks.Wait()
		h.runner.Drain(h.ctx)
	})
}

// close kills the hooks that still run.
func (h *failureHook) close() error {
	h.cancel(errHookShutdown)
	return h.runner.Close()
}
