package record

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	maxStepJobs      = 128 // jobs that one step locks; a busy host has twice as many in flight
	maxParallelSteps = 8   // concurrent steps of one batch; each uses a connection
)

// A stalled process may hold the lock of one job. A step for several jobs waits batchLockTimeout
// for its locks, and is then split into one step per job. Each of those waits only jobLockTimeout,
// because the batch cannot return until all of its jobs are done.
const (
	batchLockTimeout = time.Second
	jobLockTimeout   = 2 * time.Second
)

// evaluateInSteps evaluates requests in transactions of up to maxStepJobs jobs each.
func evaluateInSteps[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	results := make([]store.Result[A], 0, len(qs))
	for chunk := range op.chunks(qs, maxStepJobs) {
		if op.isOneJob(chunk) {
			some, _ := evaluateInStep(ctx, b, chunk, op, noLockTimeout)
			results = append(results, some...)
		} else {
			results = append(results, evaluateOrSplit(ctx, b, chunk, op)...)
		}
	}
	return results
}

// chunks returns consecutive parts of qs, each with the requests of at most maxJobs jobs.
func (op operation[Q, A]) chunks(qs []Q, maxJobs int) iter.Seq[[]Q] {
	return func(yield func([]Q) bool) {
		start := 0
		jobs := map[string]bool{}
		for i := range qs {
			job := op.job(&qs[i])
			if len(jobs) >= maxJobs && !jobs[job] {
				if !yield(qs[start:i]) {
					return
				}
				start = i
				clear(jobs)
			}
			jobs[job] = true
		}

		if start < len(qs) {
			yield(qs[start:])
		}
	}
}

// isOneJob reports whether all requests are for the same job.
func (op operation[Q, A]) isOneJob(qs []Q) bool {
	return !slices.ContainsFunc(qs, func(q Q) bool { return op.job(&q) != op.job(&qs[0]) })
}

// evaluateOrSplit evaluates the requests of several jobs in one step, or in one step per job if a
// lock is not available in time.
func evaluateOrSplit[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	began := time.Now()
	results, err := evaluateInStep(ctx, b, qs, op, batchLockTimeout)
	if !errors.Is(err, ErrHeld) {
		return results
	}

	// A store that ignores cancellation has one global lock, so splitting would not help. The step of a
	// router is not cancelled, and may have queued for a connection.
	_, queues := b.store.(router)
	if !queues && time.Since(began) > 2*batchLockTimeout {
		return results
	}
	return evaluateEachJob(ctx, b, qs, op)
}

// evaluateEachJob evaluates the requests in one step per job.
func evaluateEachJob[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	return forEachJob(qs, maxParallelSteps, op.job, func(group []Q) []store.Result[A] {
		answers, _ := evaluateInStep(ctx, b, group, op, jobLockTimeout)
		return answers
	})
}

// evaluateInStep evaluates the requests in one step. It returns the step's error, which is also set
// on the results.
func evaluateInStep[Q, A any](
	ctx context.Context, b *backend, qs []Q, op operation[Q, A], lockTimeout time.Duration,
) ([]store.Result[A], error) {
	return evaluateInPreparedStep(ctx, b, qs, op, lockTimeout, func(*step) {})
}

// evaluateInPreparedStep is like evaluateInStep, but calls prepare before each evaluation.
func evaluateInPreparedStep[Q, A any](
	ctx context.Context, b *backend, qs []Q, op operation[Q, A], lockTimeout time.Duration, prepare func(*step),
) ([]store.Result[A], error) {
	results := make([]store.Result[A], len(qs))
	lock := op.keys(b.space, qs)
	oldest := trimFirst
	if lockTimeout == skipLocked {
		oldest = trimFirstInBatch
	}

	reads := make([]Range, 0, len(lock))
	for _, key := range lock {
		reads = append(reads, keyRange(key))
		if op.trims {
			reads = append(reads, prefixRange(runPrefix(key), oldest))
		}
	}

	err := b.runStep(ctx, lockTimeout, lock, reads, func(s *step) {
		prepare(s)
		op.evaluateAll(s, qs, results)
	})
	if b.mayStillDecide(err) { // the step may still write to results
		return slices.Repeat([]store.Result[A]{{Err: err}}, len(qs)), err
	}
	return withStepError(results, err), err
}
