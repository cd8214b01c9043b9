package record

import (
	"context"
	"errors"
	"fmt"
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

var errCreationPostponed = retryError{
	fmt.Errorf("%w: the job is new, and its batch had no time left to create it; the store is slow", store.ErrNotApplied),
}

// evaluateSkipping evaluates the requests of the jobs that are free in one step, and retries the others.
func evaluateSkipping[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	results := make([]store.Result[A], 0, len(qs))
	for chunk := range op.chunks(qs, maxSkippingStepJobs) {
		sender := skippingSender[Q, A]{backend: b, op: op, began: time.Now()}
		results = append(results, rowlock.Retry(ctx, chunk, sender.send)...)
	}
	return results
}

// skippingSender holds the state of one call of [rowlock.Retry].
type skippingSender[Q, A any] struct {
	backend       *backend
	op            operation[Q, A]
	began         time.Time
	allWereLocked bool // the previous step evaluated no request
}

// send is a [rowlock.Sender].
func (s *skippingSender[Q, A]) send(ctx context.Context, qs []Q, maxWait time.Duration) []store.Result[A] {
	if s.op.isOneJob(qs) && maxWait >= routerLockTimeout {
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

	results, err := evaluateInStep(ctx, s.backend, qs, s.op, skipLocked)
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

// postponeJobs makes the requests fail whose jobs need another step: the jobs that were skipped, and the
// jobs without a record if the step has locked any other. A record that another transaction is inserting
// appears to be missing, so this step's insert would wait for that transaction while it holds its locks.
func (op operation[Q, A]) postponeJobs(s *step, qs []Q) {
	holdsLocks := slices.ContainsFunc(qs, func(q Q) bool { return s.read[s.space.job(op.job(&q))] != nil })
	for i := range qs {
		job := op.job(&qs[i])
		key := s.space.job(job)
		switch {
		case slices.Contains(s.skipped, key):
			s.states[key] = &jobState{name: job, key: key, err: rowlock.ErrLocked}
		case holdsLocks && s.read[key] == nil && !op.reusesID(s, qs, job):
			s.states[key] = &jobState{name: job, key: key, err: errCreationPostponed}
		}
	}
}

// reusesID reports whether a request for a new job has a claim id that is stored, or that another job of
// the batch uses. The order of the requests then decides which one is invalid, so none may be postponed.
func (op operation[Q, A]) reusesID(s *step, qs []Q, job string) bool {
	if op.id == nil {
		return false
	}

	for i := range qs {
		if op.job(&qs[i]) != job {
			continue
		}
		id := op.id(&qs[i])
		sharesID := func(other Q) bool { return op.id(&other) == id && op.job(&other) != job }
		if s.read[s.space.claim(id)] != nil || slices.ContainsFunc(qs, sharesID) {
			return true
		}
	}
	return false
}
