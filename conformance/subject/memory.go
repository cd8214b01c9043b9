package subject

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// Memory is a subject that runs inside this process: for the kit's own tests,
// and for the author of a store who wants to look at a failing check with a
// debugger. It proves less than processes do.
type Memory struct {
	Name string
	// Process opens the store as one more process does, in a namespace; an empty one
	// is the default. A store that has the method End() is told when its process
	// is closed or killed, and one that has Frozen(bool) when it is stopped and goes on;
	// one that has Connections() int is asked how many it has.
	Process func(namespace string) store.Store
	// Lag, if not nil, is how long each call takes before, and again after, the
	// store's step. A call that is cut off before it is surely not applied; one
	// that is cut off after it is unknown.
	Lag func() time.Duration
	// Front, if not nil, is what a process makes of the answers that reach it over its
	// link, as a plugin's own code does.
	Front func(behind store.Store) store.Store
	// Orphans makes a host's plugin go on when the host was killed.
	Orphans bool
	// Crash, if not nil, makes the store lose what it loses when its server is killed.
	Crash func()
	// Full, if not nil, is what the store does when its server is full, instead of
	// refusing to write.
	Full func()
	// Clock, if not nil, has the store's clock run that far ahead of this machine's.
	Clock func(ahead time.Duration)
	// Fresh are stores that can be tampered with; nil: there are none.
	Fresh FreshStores

	// The server, which is none: it can be paused and killed like one.
	paused  gate
	down    atomic.Bool
	full    atomic.Bool                   // it writes nothing more
	crowded atomic.Bool                   // it accepts no connection more
	ahead   atomic.Pointer[time.Duration] // its clock when it is started again; nil: as it is
}

// FreshStores are stores by name, made when they are first opened.
type FreshStores interface {
	Open(name string) (store.Store, error)
	Tamper(name string, what kit.Tampering) ([]string, error)
}

// About names the store.
func (m *Memory) About() kit.About {
	return kit.About{Plugin: m.Name, Version: "in process", Variant: "default"}
}

// Lacks says what can't be done to the store.
func (m *Memory) Lacks(need kit.Needs) string {
	if (need == kit.NeedFresh || need == kit.NeedTamper || need == kit.NeedDamage) && m.Fresh == nil {
		return "not covered: the store in memory has no format"
	}
	if need == kit.NeedClock && m.Clock == nil {
		return "not covered: the store in memory has this machine's clock"
	}
	return ""
}

// Open opens the store once more.
func (m *Memory) Open(_ context.Context, namespace string) (kit.Process, error) {
	if err := m.accept(); err != nil {
		return nil, err
	}
	return m.open(m.Process(namespace)), nil
}

func (m *Memory) open(s store.Store) *local {
	l := &local{server: m, store: s, mended: make(chan struct{})}
	l.life, l.end = context.WithCancelCause(context.Background())
	var behind store.Store = &wrap.Store{To: s, By: l.over}
	if m.Front != nil {
		behind = m.Front(behind)
	}
	l.Store = wrap.Store{To: behind, By: l.asked}
	return l
}

// OpenLinked opens the store once more, over a link.
func (m *Memory) OpenLinked(_ context.Context, namespace string) (kit.Process, kit.Link, error) {
	l := m.open(m.Process(namespace))
	return l, l, nil
}

// OpenFresh opens a store of its own.
func (m *Memory) OpenFresh(_ context.Context, name string) (kit.Process, error) {
	s, err := m.Fresh.Open(name)
	if err != nil {
		return nil, err
	}
	return m.open(s), nil
}

// Tamper changes a store of its own.
func (m *Memory) Tamper(_ context.Context, name string, what kit.Tampering) ([]string, error) {
	return m.Fresh.Tamper(name, what)
}

// Server is the store, as a process.
func (m *Memory) Server() kit.Server { return memoryServer{m} }

type memoryServer struct{ m *Memory }

// Pause keeps all calls waiting.
func (s memoryServer) Pause(context.Context) error {
	s.m.paused.shut()
	return nil
}

// Resume lets them happen.
func (s memoryServer) Resume(context.Context) error {
	s.m.paused.open()
	return nil
}

// Crash refuses all calls.
func (s memoryServer) Crash(context.Context) error {
	s.m.down.Store(true)
	if s.m.Crash != nil {
		s.m.Crash()
	}
	return nil
}

// Again serves again.
func (s memoryServer) Again(context.Context) error {
	if ahead := s.m.ahead.Swap(nil); ahead != nil {
		s.m.Clock(*ahead)
	}
	s.m.down.Store(false)
	return nil
}

// accept says whether a connection more is accepted.
func (m *Memory) accept() error {
	if m.crowded.Load() {
		return fmt.Errorf("%w: the server has no connection left", store.ErrNotApplied)
	}
	return nil
}

// serve lets a call happen in the server: when it goes on, if it is paused, also
// if the caller has gone by then. One that is full serves nothing that writes.
func (m *Memory) serve(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
	if m.down.Load() {
		return nil, fmt.Errorf("%w: the server is down", store.ErrNotApplied)
	}
	if err := m.paused.pass(ctx); err != nil {
		go m.serve(context.WithoutCancel(ctx), request, call)
		return nil, err
	}
	if err := sleep(ctx, m.lag(), store.ErrNotApplied); err != nil {
		return nil, err
	}
	switch request.(type) {
	case store.ClaimRequest, store.HeartbeatRequest, store.FinishRequest, store.PauseRequest:
		if m.full.Load() {
			return nil, fmt.Errorf("%w: the server is full", store.ErrNotApplied)
		}
	}
	a, err := call(ctx)
	if err != nil {
		return nil, err
	}
	return a, sleep(ctx, m.lag(), store.ErrUnknown)
}

func (m *Memory) lag() time.Duration {
	if m.Lag == nil {
		return 0
	}
	return m.Lag()
}

// SetClock sets the clock that the store has when it serves again.
func (m *Memory) SetClock(_ context.Context, ahead time.Duration) error {
	m.ahead.Store(&ahead)
	return nil
}

// OpenSmall opens the store once more.
func (m *Memory) OpenSmall(ctx context.Context) (kit.Process, error) { return m.Open(ctx, "") }

// Exhaust makes the server refuse to write, or to accept connections.
func (m *Memory) Exhaust(_ context.Context, what kit.Needs) (func(context.Context) error, error) {
	lacks := &m.crowded
	if what == kit.NeedSpace {
		lacks = &m.full
	}
	if what == kit.NeedSpace && m.Full != nil {
		m.Full()
	} else {
		lacks.Store(true)
	}
	return func(context.Context) error { lacks.Store(false); return nil }, nil
}

// StartHost starts a host that is none: a process whose plugin can outlive it.
func (m *Memory) StartHost(ctx context.Context, namespace string, req store.ClaimRequest) (kit.Host, error) {
	l := m.open(m.Process(namespace))
	a, err := l.Claim(ctx, req)
	if err != nil {
		return nil, err
	}
	return &memoryHost{local: l, claimed: a, orphans: m.Orphans}, nil
}

type memoryHost struct {
	*local
	claimed store.ClaimAnswer
	orphans bool
}

func (h *memoryHost) Claimed() store.ClaimAnswer { return h.claimed }
func (h *memoryHost) PluginLives() bool          { return h.life.Err() == nil }
func (h *memoryHost) Close() error               { return h.local.Kill() }

func (h *memoryHost) Kill() error {
	if h.orphans {
		return nil
	}
	return h.local.Kill()
}
