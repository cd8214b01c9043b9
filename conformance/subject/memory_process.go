package subject

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wait"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// local is a process that is none: it can be closed, killed and frozen like one. It is also the
// [kit.Link] to its store, which counts calls where a proxy counts bytes.
type local struct {
	wrap.Store             // what is asked of it
	store      store.Store // the server's side
	server     *Memory
	life       context.Context
	end        context.CancelCauseFunc
	frozen     gate

	mu      sync.Mutex
	fault   linkFault
	lost    bool // there is no connection
	traffic kit.Traffic
	mended  chan struct{} // closed by the next Mend or Cut
	held    []func()
}

// linkFault is what is wrong with a link; nothing, if it is zero.
type linkFault struct {
	swallows, holds, cut bool
	spare                int // answers that go through before others are swallowed
	delay                time.Duration
}

var errEnded = errors.New("the process has ended")

// Kill cuts all calls off and refuses later ones.
func (l *local) Kill() error {
	l.end(errEnded)
	if e, ok := l.store.(interface{ End() }); ok {
		e.End()
	}
	return nil
}

// Close is Kill by a friendlier name: no call is in flight any more.
func (l *local) Close(context.Context) error { return l.Kill() }

// Freeze stops the process; calls wait.
func (l *local) Freeze() error {
	if f, tell := l.store.(interface{ Frozen(bool) }); l.frozen.shut() && tell {
		f.Frozen(true)
	}
	return nil
}

// Thaw lets it go on.
func (l *local) Thaw() error {
	if f, tell := l.store.(interface{ Frozen(bool) }); l.frozen.open() && tell {
		f.Frozen(false)
	}
	return nil
}

// Connections is asked of the store, if it tells; else there is one.
func (l *local) Connections() int {
	if c, ok := l.store.(interface{ Connections() int }); ok {
		return c.Connections()
	}
	if l.life.Err() != nil {
		return 0
	}
	return 1
}

func (l *local) Swallow()                 { l.SwallowAfter(0) }
func (l *local) SwallowAfter(answers int) { l.turn(linkFault{swallows: true, spare: answers}) }
func (l *local) Hold()                    { l.turn(linkFault{holds: true}) }
func (l *local) Delay(d time.Duration)    { l.turn(linkFault{delay: d}) }
func (l *local) Cut()                     { l.turn(linkFault{cut: true}) }
func (l *local) Mend()                    { l.turn(linkFault{}) }

// Strand leaves the next call to connect anew: the server here counts no places.
func (l *local) Strand() {
	l.Cut()
	l.Mend()
}

// turn replaces the fault that holds. A cut, and none, deliver what was held, and end the calls
// that wait for an answer that will not come.
func (l *local) turn(f linkFault) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fault, l.lost = f, l.lost || f.cut
	if f.cut || f == (linkFault{}) {
		for _, deliver := range l.held {
			l.traffic.Delivered++
			go deliver()
		}
		close(l.mended)
		l.held, l.mended = nil, make(chan struct{})
	}
}

func (l *local) Traffic() kit.Traffic {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.traffic
}

// asked makes a call of the process.
func (l *local) asked(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
	if err := l.frozen.pass(ctx); err != nil {
		return nil, err
	}
	a, err := call(ctx)
	if late := l.frozen.pass(ctx); late != nil {
		return nil, late
	}
	return a, err
}

// over makes a call of the store: what lies behind a plugin's own code, the link and the
// server.
func (l *local) over(asked context.Context, request any, call func(context.Context) (any, error)) (a any, err error) {
	ctx, cancel := context.WithCancelCause(asked)
	defer cancel(nil)
	defer context.AfterFunc(l.life, func() { cancel(errEnded) })()
	// The server does not mind how long its caller waits.
	delay, unanswered, err := l.send(func() { l.server.serve(context.WithoutCancel(asked), request, call) })
	if unanswered != nil {
		return nil, cmp.Or(until(ctx, unanswered), fmt.Errorf("%w: the connection ended", store.ErrUnknown))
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

// send decides what becomes of a call on the link: it is refused, or goes through with a delay,
// or is served unheard, and its caller waits until unanswered is closed.
func (l *local) send(unheard func()) (delay time.Duration, unanswered chan struct{}, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.life.Err() != nil:
		err = fmt.Errorf("%w: %w", store.ErrNotApplied, errEnded)
	case l.fault.cut:
		err = fmt.Errorf("%w: connection refused", store.ErrNotApplied)
	case l.lost:
		err = l.server.accept()
	}
	if l.lost = err != nil; l.lost {
		return 0, nil, err
	}
	if l.fault.holds {
		l.held = append(l.held, unheard)
		l.traffic.Held++
		return 0, l.mended, nil
	}
	l.traffic.Delivered++
	l.traffic.Answers++
	if l.fault.spare--; !l.fault.swallows || l.fault.spare >= 0 {
		return l.fault.delay, nil, nil
	}
	go func() {
		unheard()
		l.mu.Lock()
		defer l.mu.Unlock()
		l.traffic.Swallowed++
	}()
	return 0, l.mended, nil
}

// gate keeps calls waiting while it is shut. shut and open report whether it was otherwise.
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
		return until(ctx, *opens)
	}
	return nil
}

// until keeps a call waiting. If its caller gives up, its outcome is unknown.
func until(ctx context.Context, closed chan struct{}) error {
	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", store.ErrUnknown, context.Cause(ctx))
	}
}

// sleep lets a call take time, and fails with an error of that class if it is cut off. Where it
// takes none, the context is the store's own affair.
func sleep(ctx context.Context, d time.Duration, class error) error {
	if d > 0 && wait.For(ctx, d) != nil {
		return fmt.Errorf("%w: %w", class, context.Cause(ctx))
	}
	return nil
}
