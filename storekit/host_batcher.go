package storekit

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// batcher sends the requests of one verb to the plugin. If a call slot is free, a request is sent
// immediately. Otherwise requests queue up and are sent together in the next call. Batches
// therefore grow with the plugin's load, and no request waits for others unless linger is set.
type batcher[R, A any] struct {
	life   context.Context
	send   func(context.Context, []R) []store.Result[A] // returns one result per request
	eager  bool                                         // allows one extra call in flight; see maxCalls
	linger time.Duration                                // how long a call that is not full waits for more requests

	freeWaiters sync.Pool // *waiter values whose result has been received

	mu         sync.Mutex
	queue      []*waiter[R, A]
	queued     int // requests in queue whose callers are still waiting
	abandoned  int // waiters in queue whose callers have given up
	inFlight   int // requests in the calls in flight
	senders    int // running sendLoop goroutines, each with at most one call in flight
	collecting int // senders that are about to take requests from queue
}

const (
	callsPerVerb = 2   // calls in flight per verb: the plugin processes one while the other is in transit
	maxCallSize  = 256 // maximum number of requests in one call
	minSplitSize = 64  // up to this many requests are not worth splitting across calls
	burstSize    = 16  // this many requests, submitted in batches, indicate that more will follow
	maxLingers   = 5   // maximum number of linger periods during a burst
)

// waiter holds the requests of one caller. They are always sent in the same call.
type waiter[R, A any] struct {
	reqs      []R
	deadline  time.Time
	result    chan []store.Result[A] // buffered, capacity 1
	call      *batchCall             // nil while queued
	abandoned bool                   // the caller gave up while queued
}

// batchCall is a call in flight.
type batchCall struct {
	cancel  context.CancelFunc
	waiting int // callers still waiting for the response
}

// abandonedError reports that the caller's context ended before the response arrived.
type abandonedError struct{ class, why error }

func (e *abandonedError) Error() string { return e.class.Error() + ": " + e.why.Error() }

func newBatcher[R, A any](life context.Context, send func(context.Context, []R) []store.Result[A]) *batcher[R, A] {
	return &batcher[R, A]{life: life, send: send}
}

// submit sends 1 to maxCallSize requests in one call and waits for their results or for ctx, which
// must have a deadline. If ctx ends while the requests are queued, they are removed and the error's
// class is ErrNotApplied. If it ends while they are in flight, the class is ErrUnknown.
func (l *batcher[R, A]) submit(ctx context.Context, reqs []R) ([]store.Result[A], *abandonedError) {
	w, _ := l.freeWaiters.Get().(*waiter[R, A])
	if w == nil {
		w = &waiter[R, A]{result: make(chan []store.Result[A], 1)}
	}
	w.reqs = reqs
	w.deadline, _ = ctx.Deadline()
	l.mu.Lock()
	l.queue = append(l.queue, w)
	l.queued += len(reqs)
	l.maybeStartSender()
	l.mu.Unlock()

	select {
	case r := <-w.result:
		w.reqs, w.call = nil, nil
		l.freeWaiters.Put(w) // the sender no longer uses w
		return r, nil
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.call == nil {
		l.abandon(w)
		return nil, &abandonedError{store.ErrNotApplied, context.Cause(ctx)}
	}
	if w.call.waiting--; w.call.waiting == 0 {
		defer w.call.cancel() // deferred, or the select below could mistake the cancellation error for the response
	}
	select {
	case r := <-w.result: // the response arrived just as ctx ended
		return r, nil
	default:
		return nil, &abandonedError{store.ErrUnknown, context.Cause(ctx)}
	}
}

// abandon marks w so that its requests are never sent. l.mu must be held.
func (l *batcher[R, A]) abandon(w *waiter[R, A]) {
	w.abandoned = true
	l.abandoned++
	l.queued -= len(w.reqs)
	l.compactQueue()
}

// compactQueue removes abandoned waiters once they make up more than half of the queue. Removing
// each one separately would take quadratic time when many callers give up together. l.mu must be
// held.
func (l *batcher[R, A]) compactQueue() {
	if l.abandoned > len(l.queue)/2 {
		l.queue = slices.DeleteFunc(l.queue, func(o *waiter[R, A]) bool { return o.abandoned })
		l.abandoned = 0
	}
}

// takeBatch removes the requests for the next call from the queue. l.mu must be held.
func (l *batcher[R, A]) takeBatch() (group []*waiter[R, A], reqs []R) {
	share, seen := l.nextBatchSize(), 0
	reqs = make([]R, 0, share)
	for ; seen < len(l.queue); seen++ {
		if w := l.queue[seen]; w.abandoned {
			l.abandoned--
		} else if len(group) == 0 || len(reqs)+len(w.reqs) <= share {
			group, reqs = append(group, w), append(reqs, w.reqs...)
		} else {
			break
		}
	}
	l.queue = slices.Delete(l.queue, 0, seen)
	l.compactQueue()
	l.queued -= len(reqs)
	l.inFlight += len(reqs)
	return group, reqs
}

// maxCalls returns how many calls may be in flight. A store may complete two calls together and
// then sit idle until their callers send more, so an eager batcher allows a third call. It does not
// during a burst, when more requests are already queued and a third call would only slow the
// others. l.mu must be held.
func (l *batcher[R, A]) maxCalls() int {
	if l.eager && l.queued+l.inFlight <= maxCallSize {
		return callsPerVerb + 1
	}
	return callsPerVerb
}

// maybeStartSender starts a sendLoop if requests are queued and a call slot is free. l.mu must be
// held.
func (l *batcher[R, A]) maybeStartSender() {
	if l.senders < l.maxCalls() && l.collecting == 0 && l.queued > 0 {
		l.senders++
		l.collecting++
		go l.sendLoop()
	}
}

// sendLoop sends queued requests, one call at a time, until the queue is empty.
func (l *batcher[R, A]) sendLoop() {
	for {
		// Callers woken by the previous response are about to submit again. Let them queue first.
		// Otherwise the first of them would be sent alone and occupy the call slot that all of them
		// could have shared.
		l.yieldToCallers()
		for waits := 0; l.shouldLinger(waits); waits++ {
			time.Sleep(l.linger)
		}
		l.mu.Lock()
		group, reqs := l.takeBatch()
		l.collecting--
		if len(group) == 0 { // the callers gave up, or another sender took their requests
			l.senders--
			l.mu.Unlock()
			return
		}
		f, ctx := l.newCall(group)
		l.maybeStartSender()
		l.mu.Unlock()

		results := l.send(ctx, reqs)
		for _, w := range group {
			n := len(w.reqs) // read before sending, because w can be reused once it has its result
			w.result <- results[:n:n]
			results = results[n:]
		}
		f.cancel()
		l.mu.Lock()
		l.inFlight -= len(reqs)
		l.collecting++
		l.mu.Unlock()
	}
}

// yieldToCallers yields the processor until the queue stops growing. A single yield lets only a few
// dozen callers run.
func (l *batcher[R, A]) yieldToCallers() {
	for before, now := 0, 1; before < now && now < maxCallSize; {
		runtime.Gosched()
		l.mu.Lock()
		before, now = now, l.queued
		l.mu.Unlock()
	}
}

// shouldLinger reports whether a call that has already lingered waits times should linger again.
// Callers with one request each do not count as a burst, because they may not submit more until
// they have a response.
func (l *batcher[R, A]) shouldLinger(waits int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.linger == 0 || l.queued == 0 || l.queued >= maxCallSize {
		return false
	}
	return waits == 0 || waits < maxLingers && l.queued >= burstSize && l.queued > len(l.queue)
}

// nextBatchSize returns the number of requests for the next call. A large backlog is divided evenly
// among the call slots so that the plugin and its store stay busy while responses are in transit. A
// lingering batcher does not divide what it has collected. l.mu must be held.
func (l *batcher[R, A]) nextBatchSize() int {
	if l.linger > 0 {
		return min(l.queued, maxCallSize)
	}
	part := (l.queued + l.inFlight + l.maxCalls() - 1) / l.maxCalls()
	return min(l.queued, max(part, minSplitSize), maxCallSize)
}

// newCall creates the call for a group of waiters, and its context. l.mu must be held.
func (l *batcher[R, A]) newCall(group []*waiter[R, A]) (*batchCall, context.Context) {
	deadline := group[0].deadline
	for _, w := range group {
		if w.deadline.After(deadline) {
			deadline = w.deadline
		}
	}
	// Pass the latest caller's deadline to the plugin, plus a margin so that the callers' own
	// contexts expire first, because their causes make better error messages.
	ctx, cancel := context.WithDeadline(l.life, deadline.Add(100*time.Millisecond))
	f := &batchCall{cancel: cancel, waiting: len(group)}
	for _, w := range group {
		w.call = f
	}
	return f, ctx
}
