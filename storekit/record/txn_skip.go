package record

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/rowlock"
)

// This file evaluates the claims, heartbeats and finishes of a [router], whose steps can skip locked
// jobs. Package rowlock explains why a batch must not wait for one job while it holds others.

const (
	// maxSkippingStepJobs is the size of a host's largest batch, so that a batch takes one commit.
	maxSkippingStepJobs = 256
	// routerLockTimeout is how long a router's server waits for a lock. MySQL allows no less.
	routerLockTimeout = time.Second
	// minPollDelay is the shortest wait before a batch whose jobs were all locked is sent again.
	minPollDelay = 5 * time.Millisecond
)

// retryError marks the error of a request that [rowlock.Retry] should send again.
type retryError struct{ error }

func (e retryError) Unwrap() []error { return []error{e.error, rowlock.ErrLocked} }

// evaluateSkipping evaluates the requests of the jobs that are free in one step, and retries the others.
func evaluateSkipping[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	results := make([]store.Result[A], 0, len(qs))
	for chunk := range op.chunks(qs, maxSkippingStepJobs) {
		sender := skippingSender[Q, A]{backend: b, op: op, began: time.Now(), isOneJob: op.isOneJob(chunk)}
		results = append(results, rowlock.Retry(ctx, chunk, sender.send)...)
	}
	return results
}

// skippingSender holds the state of one call of [rowlock.Retry].
type skippingSender[Q, A any] struct {
	backend       *backend
	op            operation[Q, A]
	began         time.Time
	isOneJob      bool // the call has no other job, whose result a long wait would delay
	allWereLocked bool // the previous step evaluated no request
}

// send is a [rowlock.Sender].
func (s *skippingSender[Q, A]) send(ctx context.Context, qs []Q, maxWait time.Duration) []store.Result[A] {
	if s.isOneJob || (s.op.isOneJob(qs) && maxWait >= routerLockTimeout) {
		return s.waitForJob(ctx, qs)
	}

	// The server can neither wait for the first of several rows nor wait briefly, so poll. The delay
	// doubles, and is longer on a slower store.
	if s.allWereLocked {
		select {
		case <-time.After(min(max(time.Since(s.began), minPollDelay), maxWait)):
		case <-ctx.Done():
		}
	}

	results, err := s.evaluateFreeJobs(ctx, qs)
	if errors.Is(err, ErrHeld) { // a write had to wait, or the server cannot skip rows
		results = evaluateEachJob(ctx, s.backend, qs, s.op)
	}

	s.allWereLocked = !slices.ContainsFunc(results, func(r store.Result[A]) bool { return !errors.Is(r.Err, rowlock.ErrLocked) })
	return results
}

// waitForJob evaluates the requests of one job in an ordinary step, which costs the server less.
func (s *skippingSender[Q, A]) waitForJob(ctx context.Context, qs []Q) []store.Result[A] {
	results, err := evaluateInStep(ctx, s.backend, qs, s.op, routerLockTimeout)
	if errors.Is(err, ErrHeld) {
		for i := range results {
			results[i].Err = retryError{err}
		}
	}
	return results
}

// evaluateFreeJobs evaluates the requests whose jobs are not locked in one step, if it can.
//
// A record that another transaction is inserting appears to be missing, and the step then fails when
// it creates the record. The step is repeated without the new jobs, which get a later step of their own.
func (s *skippingSender[Q, A]) evaluateFreeJobs(ctx context.Context, qs []Q) ([]store.Result[A], error) {
	jobs := mapSlice(qs, func(q Q) string { return s.op.job(&q) })
	var newJobs []string // those that the latest step evaluated together with existing jobs
	results, err := evaluateInPreparedStep(ctx, s.backend, qs, s.op, skipLocked, func(st *step) {
		newJobs = st.postponeSkipped(jobs)
	})
	if !errors.Is(err, ErrHeld) || len(newJobs) == 0 {
		return results, err
	}

	return evaluateInPreparedStep(ctx, s.backend, qs, s.op, skipLocked, func(st *step) {
		for _, job := range st.postponeSkipped(jobs) {
			st.postpone(job)
		}
	})
}

// postponeSkipped postpones the jobs that the step has skipped. If the step has locked any of the other
// jobs, it returns those that have no record.
func (s *step) postponeSkipped(jobs []string) (newJobs []string) {
	holdsLocks := false
	for _, job := range jobs {
		switch key := s.space.job(job); {
		case slices.Contains(s.skipped, key):
			s.postpone(job)
		case s.read[key] == nil:
			newJobs = append(newJobs, job)
		default:
			holdsLocks = true
		}
	}

	if !holdsLocks {
		return nil
	}
	return newJobs
}

// postpone makes the job's requests fail as locked.
func (s *step) postpone(job string) {
	key := s.space.job(job)
	s.states[key] = &jobState{name: job, key: key, err: rowlock.ErrLocked}
}
