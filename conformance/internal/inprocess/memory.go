// Package inprocess is a test double for a plugin, its link and its server. The mutants and the
// suite's own tests use it.
package inprocess

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Memory is a subject that runs in the current process and simulates plugin processes, links and
// the server. It proves less than a run with real processes.
type Memory struct {
	Name string
	// Process opens the store for one simulated process. An empty namespace selects the default.
	// The returned store may implement these optional methods:
	//  - End() is called when the process is closed or killed.
	//  - Frozen(bool) is called when the process is frozen or thawed.
	//  - Stranded(bool) is called when the link is stranded, and when it is mended or cut.
	//  - Connections() int returns the number of open connections.
	Process func(namespace string) store.Store
	// Lag, if not nil, returns the delay that is added both before and after the store executes a
	// call. A call cancelled during the first delay fails with [store.ErrNotApplied], and during
	// the second with [store.ErrUnknown].
	Lag func() time.Duration
	// Front, if not nil, wraps the store on the client side of the link, where a plugin's own code
	// would run.
	Front func(behind store.Store) store.Store
	// Orphans makes a plugin keep running after its host is killed.
	Orphans bool
	// Crash, if not nil, is called when the server is killed, to discard the data that a crash
	// would lose.
	Crash func()
	// DownError, if not nil, is the error of Open while the server is down.
	DownError error
	// IgnoresCreate makes a plugin open a missing store although the option create is false.
	IgnoresCreate bool
	// Full, if not nil, is called when the server runs out of space. It replaces the default
	// behaviour of rejecting writes.
	Full func()
	// Stall, if not nil, is called when the server's disk stalls. By default, a stall has no effect,
	// because the store needs no disk.
	Stall func()
	// Clock, if not nil, sets the store's clock ahead of the local clock by the given offset.
	Clock func(ahead time.Duration)
	// Fresh provides new stores that checks can tamper with. If it is nil, those checks are not
	// covered.
	Fresh FreshStores
	// Contract, if not nil, runs the contract test of package record; see [kit.ContractTester].
	Contract func(context.Context) error

	// State of the simulated server.
	paused        gate
	down          atomic.Bool
	full          atomic.Bool                   // writes are rejected
	noConnections atomic.Bool                   // new connections are rejected
	ahead         atomic.Pointer[time.Duration] // clock offset to apply at the next restart; nil means unchanged
}

// FreshStores is a set of named stores, each created when it is first opened.
type FreshStores interface {
	Open(name string) (store.Store, error)
	Tamper(name string, what kit.Tampering) ([]string, error)
}

// About identifies the store in reports.
func (m *Memory) About() kit.About {
	return kit.About{Plugin: m.Name, Version: "in process", Variant: "default"}
}

// Lacks returns the reason why need cannot be met, or "" if it can.
func (m *Memory) Lacks(need kit.Needs) string {
	needsFreshStore := need == kit.NeedFresh || need == kit.NeedTamper || need == kit.NeedDamage
	if needsFreshStore && m.Fresh == nil {
		return skip.NotCovered + "the in-process store has no storage format"
	}
	if need == kit.NeedClock && m.Clock == nil {
		return skip.NotCovered + "the in-process store uses this machine's clock"
	}
	return ""
}

// Open starts a simulated process in the namespace.
func (m *Memory) Open(_ context.Context, namespace string) (kit.Process, error) {
	if m.down.Load() && m.DownError != nil {
		return nil, m.DownError
	}
	if err := m.accept(); err != nil {
		return nil, err
	}
	return m.open(m.Process(namespace)), nil
}

func (m *Memory) open(s store.Store) *memoryProcess {
	p := &memoryProcess{server: m, store: s, mended: make(chan struct{})}
	p.life, p.end = context.WithCancelCause(context.Background())

	var behind store.Store = &wrap.Store{To: s, By: p.callOverLink}
	if m.Front != nil {
		behind = m.Front(behind)
	}
	p.Store = wrap.Store{To: behind, By: p.callUnlessFrozen}
	return p
}

// OpenLinked is like Open, and also returns the process's link for fault injection.
func (m *Memory) OpenLinked(_ context.Context, namespace string) (kit.Process, kit.Link, error) {
	p := m.open(m.Process(namespace))
	return p, p, nil
}

// OpenFresh starts a simulated process on the named store of m.Fresh.
func (m *Memory) OpenFresh(_ context.Context, name string) (kit.Process, error) {
	s, err := m.Fresh.Open(name)
	if err != nil {
		return nil, err
	}
	return m.open(s), nil
}

// OpensMissing reports m.IgnoresCreate. A simulated plugin always has the option create.
func (m *Memory) OpensMissing(context.Context, string) (opened, hasOption bool) {
	return m.IgnoresCreate, true
}

// Tamper modifies the named store of m.Fresh.
func (m *Memory) Tamper(_ context.Context, name string, what kit.Tampering) ([]string, error) {
	return m.Fresh.Tamper(name, what)
}

// TestContract implements [kit.ContractTester] with m.Contract.
func (m *Memory) TestContract(ctx context.Context, _ string) error {
	if m.Contract == nil {
		return kit.ErrNoContract
	}
	return m.Contract(ctx)
}

// RemoveNamespace implements [kit.Remover], provided that the stores from m.Process have the method
// RemoveNamespace(string).
func (m *Memory) RemoveNamespace(_ context.Context, namespace string) error {
	s, ok := m.Process(namespace).(interface{ RemoveNamespace(string) })
	if !ok {
		return kit.RemovalSkipped("the in-process store does not implement the removal of a namespace")
	}
	s.RemoveNamespace(namespace)
	return nil
}

// Server returns the simulated server.
func (m *Memory) Server() kit.Server { return memoryServer{m} }

type memoryServer struct{ m *Memory }

// Pause blocks all calls until Resume.
func (s memoryServer) Pause(context.Context) error {
	s.m.paused.shut()
	return nil
}

// Resume unblocks the calls that Pause blocked.
func (s memoryServer) Resume(context.Context) error {
	s.m.paused.open()
	return nil
}

// Crash makes the server reject all calls until Again.
func (s memoryServer) Crash(context.Context) error {
	s.m.down.Store(true)
	if s.m.Crash != nil {
		s.m.Crash()
	}
	return nil
}

// Again restarts the server and applies a pending clock change.
func (s memoryServer) Again(context.Context) error {
	if ahead := s.m.ahead.Swap(nil); ahead != nil {
		s.m.Clock(*ahead)
	}
	s.m.down.Store(false)
	return nil
}

// accept returns an error if the server accepts no new connections.
func (m *Memory) accept() error {
	if m.noConnections.Load() {
		return fmt.Errorf("%w: the server has no connection left", store.ErrNotApplied)
	}
	return nil
}

// serve executes a call on the simulated server. A paused server executes the call after Resume,
// even if the caller has stopped waiting. A full server rejects writes.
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
	case store.ClaimRequest, store.HeartbeatRequest, store.FinishRequest, store.PauseRequest, store.PutControlRequest:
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

// SetClock sets the clock offset that takes effect at the server's next restart.
func (m *Memory) SetClock(_ context.Context, ahead time.Duration) error {
	m.ahead.Store(&ahead)
	return nil
}

// LacksDisk returns "", because a stall needs no support from the store.
func (m *Memory) LacksDisk() string { return "" }

// StallDisk calls m.Stall, if it is set.
func (m *Memory) StallDisk(context.Context) error {
	if m.Stall != nil {
		m.Stall()
	}
	return nil
}

// OpenSmall is Open in the default namespace, because any in-process store can be made full.
func (m *Memory) OpenSmall(ctx context.Context) (kit.Process, error) { return m.Open(ctx, "") }

// Exhaust makes the server reject writes or new connections. The returned function ends the
// shortage.
func (m *Memory) Exhaust(_ context.Context, what kit.Needs) (func(context.Context) error, error) {
	lacks := &m.noConnections
	if what == kit.NeedSpace {
		lacks = &m.full
	}

	if what == kit.NeedSpace && m.Full != nil {
		m.Full()
	} else {
		lacks.Store(true)
	}

	giveBack := func(context.Context) error {
		lacks.Store(false)
		return nil
	}
	return giveBack, nil
}

// StartHost starts a simulated host and sends req. The host's plugin outlives the host if m.Orphans
// is set.
func (m *Memory) StartHost(ctx context.Context, namespace string, req store.ClaimRequest) (kit.Host, error) {
	p := m.open(m.Process(namespace))
	a, err := p.Claim(ctx, req)
	if err != nil {
		return nil, err
	}
	return &memoryHost{memoryProcess: p, claimed: a, orphans: m.Orphans}, nil
}

type memoryHost struct {
	*memoryProcess
	claimed store.ClaimAnswer
	orphans bool
}

func (h *memoryHost) Claimed() store.ClaimAnswer { return h.claimed }
func (h *memoryHost) PluginLives() bool          { return h.life.Err() == nil }
func (h *memoryHost) Close() error               { return h.memoryProcess.Kill() }

func (h *memoryHost) Kill() error {
	if h.orphans {
		return nil
	}
	return h.memoryProcess.Kill()
}
