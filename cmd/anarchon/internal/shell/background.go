package shell

import (
	"context"
	"sync"
)

// background tracks the work that continues after the shells of its commands have exited.
type background struct {
	stopped context.Context // done when the work must be terminated
	stop    context.CancelFunc

	mu    sync.Mutex
	count int
	idle  chan struct{} // closed when count returns to 0; nil before the first work
}

// start calls watch in a goroutine, with a context that is done when the work must be terminated.
func (b *background) start(watch func(context.Context)) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.count++
	if b.count == 1 {
		b.idle = make(chan struct{})
	}

	go func() {
		watch(b.stopped)

		b.mu.Lock()
		defer b.mu.Unlock()
		b.count--
		if b.count == 0 {
			close(b.idle)
		}
	}()
}

// Drain waits for background work until ctx is done, then terminates the work, and returns when
// the work has ended. It does not wait for processes that it has no permission to kill, because
// background work holds no lease.
func (r *Runner) Drain(ctx context.Context) {
	b := &r.background
	unregister := context.AfterFunc(ctx, b.stop)
	defer unregister()

	b.mu.Lock()
	idle := b.idle
	b.mu.Unlock()
	if idle != nil {
		<-idle
	}
}
