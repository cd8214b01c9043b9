package croncmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/supervision"
)

const (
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

// failureReporter passes the runs that have failed to the hook of -on-failure. Of a slot that is
// retried it passes the last failure, and also the first, because a pause or an outage can drop a retry.
// A report is lost if the host crashes or loses the store's response just as it ends the run, if no
// host has the line any more, or if a crashed run has left the history, as with history-size=1.
type failureReporter struct {
	*hook
	history func(ctx context.Context, job string, limit int) ([]store.Attempt, error)
	store   store.Store
	reads   chan struct{} // a semaphore
}

func newFailureReporter(h *hook, scheduler *core.Scheduler, st store.Store) *failureReporter {
	return &failureReporter{hook: h, history: scheduler.History, store: st, reads: make(chan struct{}, maxStoreReads)}
}

// notify handles a notice of the scheduler without blocking.
func (r *failureReporter) notify(n supervision.Notice) {
	if n.Retry > 0 && !n.RetryAt.IsZero() {
		return // neither the first nor the last failure
	}

	job := r.line(n.Job)
	r.tasks.Go(func() {
		switch n.Kind {
		case supervision.Granted:
			// This host has won a slot, and that claim may have closed the run of a crashed host.
			r.reportClosedBy(job, store.Token(n.Token))
		case supervision.Died:
			r.reportDied(job, n)
		default:
			f := failureOf(n)
			f.host = r.host
			r.report(job, f)
		}
	})
}

// reportClosedBy reports the runs that were closed by the grant that has the given token.
func (r *failureReporter) reportClosedBy(job crontab.Job, token store.Token) {
	history := r.readHistory(job)
	for _, f := range closedBy(job.Name, token, history) {
		if r.wasStopped(f) {
			continue
		}

		f.slot = cmp.Or(operator.RepeatedSlot(history, f.storedSlot()), f.slot)
		r.log.Error("run died: a newer run ended it",
			"job", f.job, "slot", formatSlot(f.slot), retryAttr(f.retry), "attempt", f.attempt, "err", f.reason)
		r.tasks.Go(func() { r.report(job, f) })
	}
}

// reportDied reports a run that this host has found without a result.
func (r *failureReporter) reportDied(job crontab.Job, n supervision.Notice) {
	f := failureOf(n)
	if r.wasStopped(f) {
		return
	}

	history, _ := r.readHistoryOnce(job) // repeating a failed read would delay the report
	if i := slices.IndexFunc(history, func(a store.Attempt) bool { return a.Slot == n.Slot }); i >= 0 {
		last := history[i]
		if last.HandedOver {
			return // a newer run started during the grace period; the job's next grant reports this one
		}
		f.host = hostOf(last.Instance)
	}

	f.slot = cmp.Or(operator.RepeatedSlot(history, n.Slot), f.slot)
	r.report(job, f)
}

// wasStopped reports whether a stop request names the run that this host has closed. It returns false
// if the requests cannot be read, because a needless report is better than a lost one.
func (r *failureReporter) wasStopped(f failure) bool {
	r.reads <- struct{}{}
	defer func() { <-r.reads }()

	ctx, cancel := context.WithTimeout(r.ctx, readTimeout)
	defer cancel()
	records, err := operator.Read(ctx, r.store)
	return err == nil && records.Namespace.Value.Cancellation(f.job, f.storedSlot()) != nil
}

// readHistory returns the job's newest attempts, or nil if maxHistoryTries reads have failed.
func (r *failureReporter) readHistory(job crontab.Job) []store.Attempt {
	isLastTry := false
	for try := 1; ; try++ {
		history, err := r.readHistoryOnce(job)
		if err == nil {
			return history
		}
		if isLastTry || errors.Is(err, store.ErrInvalid) {
			r.log.Warn("cannot read the history: -on-failure may miss a crashed run of the job", "job", job.Name, "err", err)
			return nil
		}

		select {
		case <-time.After(historyRetryDelay << (try - 1)):
			isLastTry = try+1 == maxHistoryTries
		case <-r.stopping:
			isLastTry = true
		}
	}
}

func (r *failureReporter) readHistoryOnce(job crontab.Job) ([]store.Attempt, error) {
	limit := recentAttempts
	if job.Timing.Overlap == core.OverlapAllow {
		limit = recentOverlappingAttempts
	}

	r.reads <- struct{}{}
	defer func() { <-r.reads }()

	ctx, cancel := context.WithTimeout(r.ctx, readTimeout)
	defer cancel()
	return r.history(ctx, job.Name, limit)
}
