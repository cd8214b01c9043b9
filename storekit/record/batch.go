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
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	stepJobs    = 128 // jobs that one step locks; a busy host has twice as many under way
	stepsAtOnce = 8   // of a batch, each with a connection
)

// verb is how a request is judged.
type verb[Q, A any] struct {
	name  string
	job   func(q *Q) string
	trims bool                     // it often drops the oldest run, which a step reads with the job
	slot  func(q *Q) int64         // whose end it may ask for, which a cell's question must bring along; nil: none
	id    func(q *Q) store.ClaimID // whose record is locked and read with the job's; nil: none
	judge func(s *step, p *page, q *Q) (A, error)

	// accepts reports whether a response tells the caller that the request is stored.
	accepts func(answer A) bool
	// shorten halves the request's free text and reports whether there was any. It may be nil.
	shorten func(q *Q) bool
}

// keys are those of the records that decide on requests, in order.
func (v verb[Q, A]) keys(in space, qs []Q) (keys []string) {
	for i := range qs {
		keys = append(keys, in.job(v.job(&qs[i])))
		if v.id != nil {
			keys = append(keys, in.claim(v.id(&qs[i])))
		}
	}
	return unique(keys)
}

// all judges requests in order.
func (v verb[Q, A]) all(s *step, qs []Q, results []store.Result[A]) {
	for i := range qs {
		results[i] = store.Result[A]{}
		p := s.page(v.job(&qs[i]))
		if p.err != nil {
			results[i].Err = p.err
			continue
		}
		results[i].Answer, results[i].Err = v.judge(s, p, &qs[i])
		p.accepted = p.accepted || v.accepts(results[i].Answer)
	}
}

// A frozen process may hold the lock of one job. The others of a batch wait for it so long,
// and are then judged each in a step of its own; that job is given up after the second time,
// since a batch is answered as a whole.
const (
	patienceAll = time.Second
	patienceOne = 2 * time.Second
)

// ErrHeld is for steps that did nothing since a lock was not had in time. A store whose server
// gives up by itself says so; the requests of other jobs are then judged without that one.
var ErrHeld = errors.New("record: no lock was had in time; another step holds the job, or the store is slow")

// batch judges requests, those of many jobs in one step. An error of one is no error of
// its neighbours.
func batch[Q, A any](ctx context.Context, b *backend, qs []Q, v verb[Q, A]) []store.Result[A] {
	if c, ok := b.store.(*cells); ok {
		return compareAndSet(ctx, c, b.space, qs, v)
	}
	results := make([]store.Result[A], 0, len(qs))
	for len(qs) > 0 {
		n, jobs := 0, map[string]bool{}
		for n < len(qs) && (len(jobs) < stepJobs || jobs[v.job(&qs[n])]) {
			jobs[v.job(&qs[n])] = true
			n++
		}
		if len(jobs) == 1 {
			some, _ := together(ctx, b, qs[:n], v, 0)
			results = append(results, some...)
		} else {
			results = append(results, patiently(ctx, b, qs[:n], v)...)
		}
		qs = qs[n:]
	}
	return results
}

// patiently judges the requests of several jobs, in one step if all locks can be had.
func patiently[Q, A any](ctx context.Context, b *backend, qs []Q, v verb[Q, A]) []store.Result[A] {
	began := time.Now()
	results, err := together(ctx, b, qs, v, patienceAll)
	if !errors.Is(err, ErrHeld) || time.Since(began) > 2*patienceAll { // a store that can't be called back locks all of itself
		return results
	}
	return sideBySide(qs, stepsAtOnce, v.job, func(own []Q) []store.Result[A] {
		answers, _ := together(ctx, b, own, v, patienceOne)
		return answers
	})
}

// sideBySide has the requests of each job judged by do, for so many jobs at once.
func sideBySide[Q, A any](qs []Q, atOnce int, job func(*Q) string, do func(own []Q) []store.Result[A]) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	jobs := map[string][]int{}
	for i := range qs {
		jobs[job(&qs[i])] = append(jobs[job(&qs[i])], i)
	}
	places := slices.Collect(maps.Values(jobs))
	_ = each(len(places), atOnce, func(j int) error {
		var own []Q
		for _, n := range places[j] {
			own = append(own, qs[n])
		}
		for i, r := range do(own) {
			results[places[j][i]] = r
		}
		return nil
	})
	return results
}

// each makes n calls side by side, so many at once. What panics in one panics here: who guards
// the call makes an error of it, and the process goes on.
func each(n, atOnce int, do func(i int) error) error {
	errs := make([]error, n)
	var taken atomic.Int64
	var panicked atomic.Value
	work := func() {
		defer func() {
			if v := recover(); v != nil {
				panicked.Store(fmt.Sprintf("%v, in %s", v, debug.Stack()))
			}
		}()
		for i := int(taken.Add(1)); i <= n; i = int(taken.Add(1)) {
			errs[i-1] = do(i - 1)
		}
	}
	var others sync.WaitGroup
	for range min(n, atOnce) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	if text := panicked.Load(); text != nil {
		panic(text)
	}
	return errors.Join(errs...)
}

// settled gives the error of a step to all requests that have none of their own. What failed
// has no answer.
func settled[A any](results []store.Result[A], err error) []store.Result[A] {
	for i := range results {
		if err := cmp.Or(results[i].Err, err); err != nil {
			results[i] = store.Result[A]{Err: err}
		}
	}
	return results
}

// together judges requests in one step. The error is that of the step, which the results
// have too.
func together[Q, A any](ctx context.Context, b *backend, qs []Q, v verb[Q, A], patience time.Duration) ([]store.Result[A], error) {
	results := make([]store.Result[A], len(qs))
	lock := v.keys(b.space, qs)
	reads := make([]Range, 0, len(lock))
	for _, key := range lock {
		reads = append(reads, one(key))
		if v.trims {
			reads = append(reads, under(runPrefix(key), trimFirst))
		}
	}
	err := b.step(ctx, patience, lock, reads, func(s *step) { v.all(s, qs, results) })
	return settled(results, err), err
}

func unique(keys []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(keys)))
}
