package inprocess

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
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
	silent               int  // connections that deliver nothing
	delay                time.Duration
}

var errEnded = errors.New("the process has ended")

// Kill cancels all calls in flight and rejects later ones.
func (p *memoryProcess) Kill() error {
	p.end(errEnded)
	if e, ok := p.store.(interface{ End() }); ok {
		e.End()
	}
	return nil
}

// Close is the same as Kill, because callers close a process only when no call is in flight.
func (p *memoryProcess) Close(context.Context) error { return p.Kill() }

// Freeze blocks the process's calls until Thaw.
func (p *memoryProcess) Freeze() error {
	changed := p.frozen.shut()
	if f, observesFreeze := p.store.(interface{ Frozen(bool) }); changed && observesFreeze {
		f.Frozen(true)
	}
	return nil
}

// Thaw resumes a frozen process.
func (p *memoryProcess) Thaw() error {
	changed := p.frozen.open()
	if f, observesFreeze := p.store.(interface{ Frozen(bool) }); changed && observesFreeze {
		f.Frozen(false)
	}
	return nil
}

// TakeCrash returns the crash that the store from [Memory.Front] simulates, if any.
func (p *memoryProcess) TakeCrash() error {
	if front, ok := p.To.(interface{ TakeCrash() error }); ok {
		return front.TakeCrash()
	}
	return nil
}

// Signal implements [kit.Signaler]. The simulated process ignores the signal, unless its store has
// a method ExitsOn(os.Signal) that returns true.
func (p *memoryProcess) Signal(sig os.Signal) (running func() bool, err error) {
	if s, ok := p.store.(interface{ ExitsOn(os.Signal) bool }); ok && s.ExitsOn(sig) {
		err = p.Kill()
	}
	return func() bool { return p.life.Err() == nil }, err
}

// Connections returns the store's connection count if the store reports one. Otherwise a live
// process has one connection.
func (p *memoryProcess) Connections() int {
	if c, ok := p.store.(interface{ Connections() int }); ok {
		return c.Connections()
	}
	if p.life.Err() != nil {
		return 0
	}
	return 1
}

func (p *memoryProcess) Swallow() { p.SwallowAfter(0) }
func (p *memoryProcess) SwallowAfter(answers int) {
	p.setFault(linkFault{swallows: true, spare: answers})
}
func (p *memoryProcess) Hold()                 { p.setFault(linkFault{holds: true}) }
func (p *memoryProcess) Delay(d time.Duration) { p.setFault(linkFault{delay: d}) }
func (p *memoryProcess) Cut()                  { p.setFault(linkFault{cut: true}) }
func (p *memoryProcess) Mend()                 { p.setFault(linkFault{}) }

// Refuse is like Cut, but calls fail with ECONNREFUSED.
func (p *memoryProcess) Refuse() { p.setFault(linkFault{cut: true, refuses: true}) }

// Stall is the same as Hold, because the simulated link has no connections that Mend could close.
func (p *memoryProcess) Stall() { p.Hold() }

// Silence makes one call time out for each connection, as in a pool that closes a connection after a
// timeout. If the store's method KeepsSilentConnections returns true, all calls time out.
func (p *memoryProcess) Silence() { p.setFault(linkFault{silent: p.Connections()}) }

func (p *memoryProcess) keepsSilentConnections() bool {
	s, ok := p.store.(interface{ KeepsSilentConnections() bool })
	return ok && s.KeepsSilentConnections()
}

// Strand makes the next call reconnect. The simulated server does not count connections, so only a
// store with the method Stranded sees the half-open one.
func (p *memoryProcess) Strand() {
	p.Cut()
	p.Mend()
	p.reportStranded(true)
}

func (p *memoryProcess) reportStranded(stranded bool) {
	if s, observesLink := p.store.(interface{ Stranded(bool) }); observesLink {
		s.Stranded(stranded)
	}
}

// setFault replaces the current fault. Cutting or healing the link delivers held requests and fails
// the calls whose responses will never arrive.
func (p *memoryProcess) setFault(f linkFault) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.fault = f
	p.lost = p.lost || f.cut

	if f.cut || f == (linkFault{}) {
		p.reportStranded(false)
		for _, deliver := range p.held {
			p.traffic.Delivered++
			go deliver()
		}
		close(p.mended)
		p.held = nil
		p.mended = make(chan struct{})
	}
}

func (p *memoryProcess) Traffic() kit.Traffic {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.traffic
}

// callUnlessFrozen runs a client-side call, and blocks before and after it while the process is
// frozen.
func (p *memoryProcess) callUnlessFrozen(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
	if err := p.frozen.pass(ctx); err != nil {
		return nil, err
	}

	a, err := call(ctx)
	if frozenErr := p.frozen.pass(ctx); frozenErr != nil {
		return nil, frozenErr
	}
	return a, err
}

// callOverLink sends a call through the simulated link to the simulated server.
func (p *memoryProcess) callOverLink(callerCtx context.Context, request any, call func(context.Context) (any, error)) (a any, err error) {
	ctx, cancel := context.WithCancelCause(callerCtx)
	defer cancel(nil)
	unhook := context.AfterFunc(p.life, func() { cancel(errEnded) })
	defer unhook()

	// The server executes a delivered request even if the caller has stopped waiting.
	serveUnanswered := func() { p.server.serve(context.WithoutCancel(callerCtx), request, call) }
	delay, unanswered, err := p.send(serveUnanswered)
	if err != nil {
		return nil, err
	}
	if unanswered != nil {
		if err := waitClosed(ctx, unanswered); err != nil {
			return nil, err
		}
		return nil, fmt.Errorf("%w: the connection ended", store.ErrUnknown)
	}

	// The link delays both the request and the response.
	if err := sleep(ctx, delay, store.ErrUnknown); err != nil {
		return nil, err
	}
	a, err = p.server.serve(ctx, request, call)
	if err != nil {
		return nil, err
	}
	if err := sleep(ctx, delay, store.ErrUnknown); err != nil {
		return nil, err
	}
	return a, nil
}

// send applies the current fault to a call. It returns an error if the call is refused, or a delay
// if the call goes through. If the request is held or its response dropped, send arranges for
// serveUnanswered to run. For every call without a response, it returns a channel that the caller
// must wait on.
func (p *memoryProcess) send(serveUnanswered func()) (delay time.Duration, unanswered chan struct{}, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	switch {
	case p.life.Err() != nil:
		err = fmt.Errorf("%w: %w", store.ErrNotApplied, errEnded)
	case p.fault.refuses:
		err = fmt.Errorf("%w: %w", store.ErrNotApplied, syscall.ECONNREFUSED)
	case p.fault.cut:
		err = fmt.Errorf("%w: connection reset before the request was sent", store.ErrNotApplied)
	case p.lost:
		err = p.server.accept()
	}
	p.lost = err != nil
	if p.lost {
		return 0, nil, err
	}

	if p.fault.silent > 0 {
		if !p.keepsSilentConnections() {
			p.fault.silent--
		}
		return 0, p.mended, nil
	}

	if p.fault.holds {
		p.held = append(p.held, serveUnanswered)
		p.traffic.Held++
		return 0, p.mended, nil
	}

	p.traffic.Delivered++
	p.traffic.Answers++
	p.fault.spare--
	if !p.fault.swallows || p.fault.spare >= 0 {
		return p.fault.delay, nil, nil
	}

	go func() {
		serveUnanswered()
		p.mu.Lock()
		defer p.mu.Unlock()
		p.traffic.Swallowed++
	}()
	return 0, p.mended, nil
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
