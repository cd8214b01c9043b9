package subject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// memoryProcess simulates a plugin process that can be closed, killed and frozen. It is also the
// [kit.Link] to its store, and counts traffic in calls instead of bytes.
type memoryProcess struct {
	wrap.Store             // the client-side entry point
	store      store.Store // the server's side
	server     *Memory
	life       context.Context
	end        context.CancelCauseFunc
	frozen     gate

	mu      sync.Mutex
	fault   linkFault
	lost    bool // the connection is down
	traffic kit.Traffic
	mended  chan struct{} // closed by the next Mend or Cut
	held    []func()
}

// linkFault is the fault that is injected into a link. The zero value is a healthy link.
type linkFault struct {
	swallows, holds, cut bool
	refuses              bool // during a cut, dials fail
	spare                int  // responses to let through before dropping starts
	delay                time.Duration
}

var errEnded = errors.New("the process has ended")

// Kill cancels all calls in flight and rejects later ones.
func (l *memoryProcess) Kill() error {
	l.end(errEnded)
	if e, ok := l.store.(interface{ End() }); ok {
		e.End()
	}
	return nil
}

// Close is the same as Kill, because callers close a process only when no call is in flight.
func (l *memoryProcess) Close(context.Context) error { return l.Kill() }

// Freeze blocks the process's calls until Thaw.
func (l *memoryProcess) Freeze() error {
	changed := l.frozen.shut()
	if f, observesFreeze := l.store.(interface{ Frozen(bool) }); changed && observesFreeze {
		f.Frozen(true)
	}
	return nil
}

// Thaw resumes a frozen process.
func (l *memoryProcess) Thaw() error {
	changed := l.frozen.open()
	if f, observesFreeze := l.store.(interface{ Frozen(bool) }); changed && observesFreeze {
		f.Frozen(false)
	}
	return nil
}

// Connections returns the store's connection count if the store reports one. Otherwise a live
// process has one connection.
func (l *memoryProcess) Connections() int {
	if c, ok := l.store.(interface{ Connections() int }); ok {
		return c.Connections()
	}
	if l.life.Err() != nil {
		return 0
	}
	return 1
}

func (l *memoryProcess) Swallow() { l.SwallowAfter(0) }
func (l *memoryProcess) SwallowAfter(answers int) {
	l.setFault(linkFault{swallows: true, spare: answers})
}
func (l *memoryProcess) Hold()                 { l.setFault(linkFault{holds: true}) }
func (l *memoryProcess) Delay(d time.Duration) { l.setFault(linkFault{delay: d}) }
func (l *memoryProcess) Cut()                  { l.setFault(linkFault{cut: true}) }
func (l *memoryProcess) Mend()                 { l.setFault(linkFault{}) }

// Refuse is like Cut, but calls fail with ECONNREFUSED.
func (l *memoryProcess) Refuse() { l.setFault(linkFault{cut: true, refuses: true}) }

// Stall is the same as Hold, because the simulated link has no connections that Mend could close.
func (l *memoryProcess) Stall() { l.Hold() }

// Strand makes the next call reconnect. It leaves no half-open connection, because the simulated
// server does not count connections.
func (l *memoryProcess) Strand() {
	l.Cut()
	l.Mend()
}

// setFault replaces the current fault. Cutting or healing the link delivers held requests and fails
// the calls whose responses will never arrive.
func (l *memoryProcess) setFault(f linkFault) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.fault = f
	l.lost = l.lost || f.cut

	if f.cut || f == (linkFault{}) {
		for _, deliver := range l.held {
			l.traffic.Delivered++
			go deliver()
		}
		close(l.mended)
		l.held = nil
		l.mended = make(chan struct{})
	}
}

func (l *memoryProcess) Traffic() kit.Traffic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.traffic
}

// callUnlessFrozen runs a client-side call, and blocks before and after it while the process is
// frozen.
func (l *memoryProcess) callUnlessFrozen(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
	if err := l.frozen.pass(ctx); err != nil {
		return nil, err
	}

	a, err := call(ctx)
	if late := l.frozen.pass(ctx); late != nil {
		return nil, late
	}
	return a, err
}

// callOverLink sends a call through the simulated link to the simulated server.
func (l *memoryProcess) callOverLink(callerCtx context.Context, request any, call func(context.Context) (any, error)) (a any, err error) {
	ctx, cancel := context.WithCancelCause(callerCtx)
	defer cancel(nil)
	unhook := context.AfterFunc(l.life, func() { cancel(errEnded) })
	defer unhook()

	// The server executes a delivered request even if the caller has stopped waiting.
	serveUnanswered := func() { l.server.serve(context.WithoutCancel(callerCtx), request, call) }
	delay, unanswered, err := l.send(serveUnanswered)
	if unanswered != nil {
		return nil, cmp.Or(waitClosed(ctx, unanswered), fmt.Errorf("%w: the connection ended", store.ErrUnknown))
	}
	if err := cmp.Or(err, sleep(ctx, delay, store.ErrUnknown)); err != nil {
		return nil, err
	}

	if a, err = l.server.serve(ctx, request, call); err == nil {
		err = sleep(ctx, delay, store.ErrUnknown)
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

// send applies the current fault to a call. It returns an error if the call is refused, or a delay
// if the call goes through. If the request is held or its response dropped, send arranges for
// serveUnanswered to run, and returns a channel that the caller must wait on.
func (l *memoryProcess) send(serveUnanswered func()) (delay time.Duration, unanswered chan struct{}, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case l.life.Err() != nil:
		err = fmt.Errorf("%w: %w", store.ErrNotApplied, errEnded)
	case l.fault.refuses:
		err = fmt.Errorf("%w: %w", store.ErrNotApplied, syscall.ECONNREFUSED)
	case l.fault.cut:
		err = fmt.Errorf("%w: connection reset before the request was sent", store.ErrNotApplied)
	case l.lost:
		err = l.server.accept()
	}
	l.lost = err != nil
	if l.lost {
		return 0, nil, err
	}

	if l.fault.holds {
		l.held = append(l.held, serveUnanswered)
		l.traffic.Held++
		return 0, l.mended, nil
	}

	l.traffic.Delivered++
	l.traffic.Answers++
	l.fault.spare--
	if !l.fault.swallows || l.fault.spare >= 0 {
		return l.fault.delay, nil, nil
	}

	go func() {
		serveUnanswered()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.traffic.Swallowed++
	}()
	return 0, l.mended, nil
}

// gate blocks calls while it is shut. Its methods shut and open report whether they changed the
// state.
type gate struct{ opens atomic.Pointer[chan struct{}] }

func (g *gate) shut() bool {
	opens := make(chan struct{})
	return g.opens.CompareAndSwap(nil, &opens)
}

func (g *gate) open() bool {
	opens := g.opens.Swap(nil)
	if opens != nil {
		close(*opens)
	}
	return opens != nil
}

func (g *gate) pass(ctx context.Context) error {
	if opens := g.opens.Load(); opens != nil {
		return waitClosed(ctx, *opens)
	}
	return nil
}

// waitClosed blocks until the channel is closed. If ctx ends first, it returns store.ErrUnknown.
func waitClosed(ctx context.Context, closed chan struct{}) error {
	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", store.ErrUnknown, context.Cause(ctx))
	}
}

// sleep delays a call by d, and returns an error that wraps class if ctx ends first. If d is 0,
// sleep does not check ctx and leaves that to the store.
func sleep(ctx context.Context, d time.Duration, class error) error {
	if d > 0 && wait.For(ctx, d) != nil {
		return fmt.Errorf("%w: %w", class, context.Cause(ctx))
	}
	return nil
}
