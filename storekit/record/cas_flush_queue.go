package record

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// queuedFlushTimeout limits one job's flush in the background.
const queuedFlushTimeout = 10 * time.Second

// flushQueue flushes jobs in the background. It has goroutines only while it has jobs.
//
// A flush that fails, or that stop abandons, is not repeated. Its records stay in the job's cell until
// the next flush, and a lasting error is reported by the write that finds the buffer full.
type flushQueue struct {
	flush func(ctx context.Context, jobKey string) error
	load  *loadMonitor
	limit int // maxParallelFlushes, except in tests

	life    context.Context // done after stop
	endLife context.CancelFunc
	drainer sync.WaitGroup

	mu         sync.Mutex
	waiting    map[string]bool // by job key
	isDraining bool
}

func newFlushQueue(flush func(ctx context.Context, jobKey string) error, load *loadMonitor) *flushQueue {
	q := &flushQueue{flush: flush, load: load, limit: maxParallelFlushes, waiting: map[string]bool{}}
	q.life, q.endLife = context.WithCancel(context.Background())
	return q
}

// add queues those jobs that are not waiting already.
func (q *flushQueue) add(jobKeys []string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.life.Err() != nil {
		return
	}

	for _, key := range jobKeys {
		q.waiting[key] = true
	}
	if !q.isDraining {
		q.isDraining = true
		q.drainer.Go(q.drain)
	}
}

// drain flushes the waiting jobs, and then those that were added meanwhile, until there are none.
func (q *flushQueue) drain() {
	for keys := q.takeAll(); len(keys) > 0; keys = q.takeAll() {
		deadline := time.Now().Add(maxFlushDelay)
		_ = runParallel(len(keys), q.load.flushLimit(q.limit), func(i int) error {
			q.load.delayFlush(q.life, deadline)
			return q.flushJob(keys[i])
		})
	}
}

// takeAll removes and returns the waiting jobs. If there are none, drain must return.
func (q *flushQueue) takeAll() []string {
	q.mu.Lock()
	defer q.mu.Unlock()

	keys := slices.Collect(maps.Keys(q.waiting))
	clear(q.waiting)
	q.isDraining = len(keys) > 0
	return keys
}

func (q *flushQueue) flushJob(jobKey string) error {
	if err := q.life.Err(); err != nil {
		return err
	}

	// No caller could recover a panic of the store, which would end a service that runs it in process.
	defer func() { _ = recover() }()

	ctx, cancel := context.WithTimeout(q.life, queuedFlushTimeout)
	defer cancel()
	return q.flush(ctx, jobKey)
}

// isBusy reports whether any job is waiting or being flushed.
func (q *flushQueue) isBusy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.isDraining
}

// stop abandons the waiting jobs, cancels the flushes in flight, and waits until they have returned.
func (q *flushQueue) stop() {
	q.mu.Lock() // so that add starts no goroutine during Wait
	q.endLife()
	q.mu.Unlock()

	q.drainer.Wait()
}
