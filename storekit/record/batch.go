package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
)

// The comment on casStore defines a job's cell.

// operation describes how to evaluate one kind of request Q, whose response is A.
type operation[Q, A any] struct {
	name     string // identifies the operation in stored cells
	job      func(q *Q) string
	trims    bool                     // the request often trims the history, so read the oldest runs with the job
	slot     func(q *Q) int64         // the slot whose ended run the request may need, which a cell must include; may be nil
	id       func(q *Q) store.ClaimID // the claim id whose record is locked and read with the job's; may be nil
	evaluate func(s *step, p *jobState, q *Q) (A, error)

	// accepts reports whether a response confirms that the request is stored.
	accepts func(answer A) bool
	// shorten halves the request's free text and reports whether there was any. It may be nil.
	shorten func(q *Q) bool
}

// keys returns the sorted keys of the jobs and claim ids that the requests depend on.
func (op operation[Q, A]) keys(namespace space, qs []Q) (keys []string) {
	for i := range qs {
		keys = append(keys, namespace.job(op.job(&qs[i])))
		if op.id != nil {
			keys = append(keys, namespace.claim(op.id(&qs[i])))
		}
	}
	return unique(keys)
}

// evaluateAll evaluates the requests in order and stores the outcomes in results.
func (op operation[Q, A]) evaluateAll(s *step, qs []Q, results []store.Result[A]) {
	for i := range qs {
		results[i] = store.Result[A]{}
		job := s.job(op.job(&qs[i]))
		if job.err != nil {
			results[i].Err = job.err
			continue
		}

		results[i].Answer, results[i].Err = op.evaluate(s, job, &qs[i])
		job.accepted = job.accepted || op.accepts(results[i].Answer)
	}
}

// evaluateBatch evaluates requests by compare-and-set or in transactions, depending on the store.
// An invalid request or a damaged job does not fail the requests of other jobs.
func evaluateBatch[Q, A any](ctx context.Context, b *backend, qs []Q, op operation[Q, A]) []store.Result[A] {
	if c, ok := b.store.(*casStore); ok {
		return compareAndSet(ctx, c, b.space, qs, op)
	}
	return evaluateInSteps(ctx, b, qs, op)
}

// forEachJob groups the requests by job and calls do for each group, with at most limit calls
// running concurrently. The results are in the order of qs.
func forEachJob[Q, A any](qs []Q, limit int, job func(*Q) string, do func(group []Q) []store.Result[A]) []store.Result[A] {
	positionsByJob := map[string][]int{} // positions in qs
	for position := range qs {
		name := job(&qs[position])
		positionsByJob[name] = append(positionsByJob[name], position)
	}
	groups := slices.Collect(maps.Values(positionsByJob))

	results := make([]store.Result[A], len(qs))
	_ = runParallel(len(groups), limit, func(groupIndex int) error {
		positions := groups[groupIndex]
		var group []Q
		for _, position := range positions {
			group = append(group, qs[position])
		}

		for i, result := range do(group) {
			results[positions[i]] = result
		}
		return nil
	})
	return results
}

// runParallel calls do for 0 to n-1, with at most limit calls running concurrently, and joins the
// errors. A panic in do is raised again in the calling goroutine, where storekit turns it into an
// error; in another goroutine it would end the process.
func runParallel(n, limit int, do func(i int) error) error {
	errs := make([]error, n)
	var taken atomic.Int64
	var panicked atomic.Value
	work := func() {
		defer func() {
			if v := recover(); v != nil {
				panicked.Store(fmt.Sprintf("%v, in %s", v, debug.Stack()))
			}
		}()

		for {
			i := int(taken.Add(1)) - 1
			if i >= n {
				return
			}
			errs[i] = do(i)
		}
	}

	var others sync.WaitGroup
	for range min(n, limit) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()

	if text := panicked.Load(); text != nil {
		panic(text)
	}

	// When the connection is lost, every call fails in the same way. Report that once.
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	errs = slices.CompactFunc(errs, func(a, b error) bool {
		return a.Error() == b.Error() && store.IsUnknown(a) == store.IsUnknown(b)
	})
	return errors.Join(errs...)
}

// withStepError sets err on every result that has no error of its own, and clears the response of
// every failed result.
func withStepError[A any](results []store.Result[A], err error) []store.Result[A] {
	for i := range results {
		if err := cmp.Or(results[i].Err, err); err != nil {
			results[i] = store.Result[A]{Err: err}
		}
	}
	return results
}

func unique(keys []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}
