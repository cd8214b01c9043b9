package storecall

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Queue collects requests until [Queue.Start] sends them on other goroutines. One goroutine, the
// owner, queues and starts the requests and delivers the responses. T is the type of a value that
// the owner passes along with each response, such as the current time.
type Queue[T any] struct {
	respond  func(Response[T])
	flushers []func()                 // each queues the calls of one method's lanes
	groups   map[time.Duration]*group // by timeout; jobs with different leases can be due in any order
	calls    sync.WaitGroup           // calls that have not returned
}

// Response is the result of one call, for all the requests in it.
type Response[T any] interface {
	// Deliver passes the result of each request to the function that was given to [Bind].
	Deliver(T)
}

// NewQueue returns a queue that passes each response to respond, on an arbitrary goroutine. respond
// must not block.
func NewQueue[T any](respond func(Response[T])) *Queue[T] {
	return &Queue[T]{respond: respond, groups: make(map[time.Duration]*group)}
}

// Start sends the queued requests, except those that wait in a [Lane]. The owner must therefore call it
// after delivering a response too. Cancelling ctx cancels the calls.
func (q *Queue[T]) Start(ctx context.Context) {
	for _, flush := range q.flushers {
		flush()
	}

	for timeout, g := range q.groups {
		g.start(ctx, timeout)
	}
	clear(q.groups)
}

// Wait waits until all calls have returned, but at most for [Grace].
func (q *Queue[T]) Wait() {
	ended := make(chan struct{})
	go func() {
		q.calls.Wait()
		close(ended)
	}()

	select {
	case <-ended:
	case <-time.After(Grace):
	}
}

// groupFor returns the group for timeout, creating it if necessary.
func (q *Queue[T]) groupFor(timeout time.Duration) *group {
	g := q.groups[timeout]
	if g == nil {
		g = &group{}
		q.groups[timeout] = g
	}
	return g
}

// group holds the calls that start together and have the same timeout. They share a context and a
// watchdog, so a thousand jobs that are due together need two timers rather than two thousand.
type group struct {
	ctx      context.Context
	cancel   context.CancelFunc
	calls    []pendingCall
	watchdog *time.Timer
	active   atomic.Int32 // calls that have not returned
}

// start sends the calls and abandons those that do not return in time. The timeout starts here
// rather than when a call was queued, because the owner can take long to queue all calls.
func (g *group) start(ctx context.Context, timeout time.Duration) {
	g.active.Store(int32(len(g.calls)))
	g.ctx, g.cancel = context.WithTimeout(ctx, timeout)
	g.watchdog = time.AfterFunc(timeout+Grace, func() {
		for _, c := range g.calls {
			c.abandon()
		}
	})

	w := &workers{calls: g.calls}
	go w.work()
}

// release records that one call has returned, and stops the timers after the last.
func (g *group) release() {
	if g.active.Add(-1) == 0 {
		g.watchdog.Stop()
		g.cancel()
	}
}
