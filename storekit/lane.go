package storekit

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// lane carries the requests of one verb to the plugin. While calls are in flight
// the requests that come queue up and go together in the next one; a request that
// finds a free place goes at once. So the batches are as long as the plugin is
// busy, and nobody waits for company, unless the lane gathers.
type lane[R, A any] struct {
	life   context.Context
	send   func(context.Context, []R) []store.Result[A] // returns as many results
	eager  bool                                         // see [lane.calls]
	gather time.Duration                                // a call that is not full waits so long for company

	used sync.Pool // *waiter, whose result was taken

	mu       sync.Mutex
	queue    []*waiter[R, A]
	queued   int // requests in it whose callers wait
	gone     int // of the queue: left by their callers
	aloft    int // requests in calls under way
	flying   int // calls under way
	boarding int // of them, those that are about to take what is queued
}

const (
	laneCalls = 2   // calls of a verb in flight: one is worked on while the other travels
	laneBatch = 256 // requests in one call
	laneSplit = 64  // so many go together before it pays to divide them
	laneBurst = 16  // so many that came in batches are a burst: more will come
	laneWaits = 5   // how often a lane that gathers waits for those
)

// waiter is a caller's requests on their way, which stay together.
type waiter[R, A any] struct {
	reqs     []R
	deadline time.Time
	result   chan []store.Result[A] // holds one
	flight   *flight                // nil while queued
	gone     bool                   // left while queued
}

// flight is one call on its way.
type flight struct {
	cancel  context.CancelFunc
	waiting int // callers that still want its answer
}

// leftError says that the caller left before the answer came.
type leftError struct{ class, why error }

func (e *leftError) Error() string { return e.class.Error() + ": " + e.why.Error() }

func newLane[R, A any](life context.Context, send func(context.Context, []R) []store.Result[A]) *lane[R, A] {
	return &lane[R, A]{life: life, send: send}
}

// ask sends 1 to laneBatch requests in one call and waits for their results, or for ctx, which
// must have a deadline. Requests that ctx ends in the queue are taken out of it: they were
// surely not sent. Those that are on their way then are unknown.
func (l *lane[R, A]) ask(ctx context.Context, reqs []R) ([]store.Result[A], *leftError) {
	w, _ := l.used.Get().(*waiter[R, A])
	if w == nil {
		w = &waiter[R, A]{result: make(chan []store.Result[A], 1)}
	}
	w.reqs = reqs
	w.deadline, _ = ctx.Deadline()
	l.mu.Lock()
	l.queue = append(l.queue, w)
	l.queued += len(reqs)
	l.start()
	l.mu.Unlock()

	select {
	case r := <-w.result:
		w.reqs, w.flight = nil, nil
		l.used.Put(w) // nobody else knows it any more
		return r, nil
	case <-ctx.Done():
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if w.flight == nil {
		l.leave(w)
		return nil, &leftError{store.ErrNotApplied, context.Cause(ctx)}
	}
	if w.flight.waiting--; w.flight.waiting == 0 {
		defer w.flight.cancel() // not before the look: "canceled" would be taken for the answer
	}
	select {
	case r := <-w.result: // it came at the same moment
		return r, nil
	default:
		return nil, &leftError{store.ErrUnknown, context.Cause(ctx)}
	}
}

// leave takes requests out of the queue: they won't be sent. l.mu is held.
func (l *lane[R, A]) leave(w *waiter[R, A]) {
	w.gone = true
	l.gone++
	l.queued -= len(w.reqs)
	l.sweep()
}

// sweep removes those that left once they are more than half of the queue: together, or
// many that leave at once would each walk the whole of it. l.mu is held.
func (l *lane[R, A]) sweep() {
	if l.gone > len(l.queue)/2 {
		l.queue = slices.DeleteFunc(l.queue, func(o *waiter[R, A]) bool { return o.gone })
		l.gone = 0
	}
}

// next takes the requests of the next call out of the queue. l.mu is held.
func (l *lane[R, A]) next() (group []*waiter[R, A], reqs []R) {
	share, seen := l.share(), 0
	reqs = make([]R, 0, share)
	for ; seen < len(l.queue); seen++ {
		if w := l.queue[seen]; w.gone {
			l.gone--
		} else if len(group) == 0 || len(reqs)+len(w.reqs) <= share {
			group, reqs = append(group, w), append(reqs, w.reqs...)
		} else {
			break
		}
	}
	l.queue = slices.Delete(l.queue, 0, seen)
	l.sweep()
	l.queued -= len(reqs)
	l.aloft += len(reqs)
	return group, reqs
}

// calls is how many may be in flight. A server may answer two at one go, and then rests until
// their callers ask again: an eager lane has a third under way. Not in a burst, where the next
// are queued already, and a third only makes each slower. l.mu is held.
func (l *lane[R, A]) calls() int {
	if l.eager && l.queued+l.aloft <= laneBatch {
		return laneCalls + 1
	}
	return laneCalls
}

// start lets a call begin if there is a free place. l.mu is held.
func (l *lane[R, A]) start() {
	if l.flying < l.calls() && l.boarding == 0 && l.queued > 0 {
		l.flying++
		l.boarding++
		go l.fly()
	}
}

// fly makes one call with what is queued, and the next ones as long as there is more.
func (l *lane[R, A]) fly() {
	for {
		// The callers that the last call's answers woke are about to ask again. They run
		// first and go along: else the first of them would go alone, and take the place in
		// which all could travel while the plugin works on the other call.
		l.letQueue()
		for waits := 0; l.gathers(waits); waits++ {
			time.Sleep(l.gather)
		}
		l.mu.Lock()
		group, reqs := l.next()
		l.boarding--
		if len(group) == 0 { // they left, or others took them along
			l.flying--
			l.mu.Unlock()
			return
		}
		f, ctx := l.board(group)
		l.start()
		l.mu.Unlock()

		results := l.send(ctx, reqs)
		for _, w := range group {
			n := len(w.reqs) // with its results it is somebody else's
			w.result <- results[:n:n]
			results = results[n:]
		}
		f.cancel()
		l.mu.Lock()
		l.aloft -= len(reqs)
		l.boarding++
		l.mu.Unlock()
	}
}

// letQueue yields for as long as that makes the queue longer: once lets only some dozen callers run.
func (l *lane[R, A]) letQueue() {
	for before, now := 0, 1; before < now && now < laneBatch; {
		runtime.Gosched()
		l.mu.Lock()
		before, now = now, l.queued
		l.mu.Unlock()
	}
}

// gathers reports whether a call that has waited so often waits for more company. Callers
// with one request each are no burst: they may bring the next only once they have the answer.
func (l *lane[R, A]) gathers(waits int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gather == 0 || l.queued == 0 || l.queued >= laneBatch {
		return false
	}
	return waits == 0 || waits < laneWaits && l.queued >= laneBurst && l.queued > len(l.queue)
}

// share is how many go in the next call: with many callers a fair part, so that the
// plugin and its store have work while answers travel; what was gathered stays together.
// l.mu is held.
func (l *lane[R, A]) share() int {
	if l.gather > 0 {
		return min(l.queued, laneBatch)
	}
	part := (l.queued + l.aloft + l.calls() - 1) / l.calls()
	return min(l.queued, max(part, laneSplit), laneBatch)
}

// board makes a call of a group of requests. l.mu is held.
func (l *lane[R, A]) board(group []*waiter[R, A]) (*flight, context.Context) {
	deadline := group[0].deadline
	for _, w := range group {
		if w.deadline.After(deadline) {
			deadline = w.deadline
		}
	}
	// The deadline tells the plugin how long anybody waits. It is a little later than
	// the callers' own: those know better what to say.
	ctx, cancel := context.WithDeadline(l.life, deadline.Add(100*time.Millisecond))
	f := &flight{cancel: cancel, waiting: len(group)}
	for _, w := range group {
		w.flight = f
	}
	return f, ctx
}
