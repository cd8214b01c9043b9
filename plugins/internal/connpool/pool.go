package connpool

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

// Priority is the kind of a call. Lower values are served first.
type Priority int

// The priorities, from the most urgent.
const (
	Heartbeat Priority = iota
	Finish
	Poll // recalls of unfinished runs, and reads of the namespace's control record
	Bulk // claims, and all other calls
	priorities
)

const (
	// baseSize is the number of connections that a pool opens without lasting queueing.
	baseSize = 2
	// baseWait is how long calls queue before the second connection is opened.
	baseWait = 25 * time.Millisecond
	// heartbeatWait is how long a heartbeat queues before another connection is opened.
	heartbeatWait = 100 * time.Millisecond
	// maxHeartbeatWait limits that wait on a slow server, unless another heartbeat has a connection.
	maxHeartbeatWait = 500 * time.Millisecond
	// urgentWait is how long a finish or a poll queues before another connection is opened. It is
	// also the delay after a failure to open an additional connection.
	urgentWait = time.Second
	// growthWait is how long calls must keep queueing for each connection beyond baseSize. It
	// outlasts the default jitter, so that one burst of claims does not grow the pool.
	growthWait = 3 * time.Second
	// minStragglerWait is how long an abandoned call may keep others from being sent after another
	// call has succeeded.
	minStragglerWait = 2 * time.Second
	// latencyFactor times the server's latency is the minimum of each of the waits above, because a
	// slow server needs fewer new connections, not more.
	latencyFactor = 8
	// openTimeFactor times the duration of the last Open is another minimum of the wait for
	// stragglers, and of growthWait and urgentWait, because a busy server is slow to connect.
	openTimeFactor = 32
	// maxOpenTimeWait limits that minimum for growth, because a dead first host also slows Open.
	maxOpenTimeWait = 5 * time.Second
	// surplusIdleTimeout is how long a connection beyond baseSize stays open without a call.
	surplusIdleTimeout = 5 * time.Second
	// defaultIdleTimeout outlasts two of the scheduler's default polls, which are 10 s apart.
	defaultIdleTimeout = 25 * time.Second
	// minSizeForReserve is the smallest Size of which one connection is reserved for polls. It
	// leaves a connection for each of the three claim calls that a host can have in flight.
	minSizeForReserve = 4
)

// Config describes connections of type C. The functions are called concurrently, without a lock.
type Config[C any] struct {
	// Open opens a connection. It must apply its own timeout, because ctx ends only with the pool.
	Open func(ctx context.Context) (C, error)
	// Close closes a connection, or returns it to the service's pool.
	Close func(C)
	// Check reports whether a connection that was unused for the given time may serve a call. If
	// not, the connection is closed and the call gets another. Nil accepts every connection.
	Check func(ctx context.Context, conn C, idle time.Duration) bool
	// Broken reports whether a connection must be closed after a call that returned err, which may
	// be nil. If Broken is nil, every error closes the connection.
	Broken func(conn C, err error) bool

	// Size is the maximum number of concurrent Poll and Bulk calls, and RenewalSize that of Finish
	// calls. Both must be positive. Their sum is the maximum number of connections.
	Size, RenewalSize int
	// Timeout bounds how long [Pool.Do] waits, and how long a call runs after it was sent.
	Timeout time.Duration
	// IdleTimeout is how long the last connections stay open without a call; 0 means 25 s.
	IdleTimeout time.Duration
	// Lender is the service's pool from which Open takes connections, or nil if Open creates them.
	Lender *Lender
}

// Pool shares connections between the calls of one backend. It is safe for concurrent use.
type Pool[C any] struct {
	cfg    Config[C]
	ctx    context.Context // ends when Close is called
	cancel context.CancelFunc
	active sync.WaitGroup // counts connections, including one that is being opened, and calls of Lender.IsClosed

	mu            sync.Mutex
	idle          []*conn[C] // the most recently used is last, and is used first
	inUse         [priorities]int
	abandoned     [priorities]int // the calls in inUse whose callers have given up
	waiters       [priorities][]*waiter[C]
	opening       bool
	openErr       error         // why the last Open failed; nil if it succeeded, or once the error is outdated
	openEnded     time.Time     // when the last Open returned
	openTime      time.Duration // how long the last successful Open took
	queuedSince   time.Time     // since when calls have queued without a spare connection; zero if there is one
	generation    int           // incremented by Reset
	nextSuccess   chan struct{} // closed when a call succeeds; nil unless a call was abandoned since the last success
	latency       time.Duration // the server's recent response time; see recordLatency
	runs          heldRuns
	lenderCheckAt time.Time // when Lender.IsClosed is called next; zero if no connection is kept
	lenderClosed  bool
	timer         *time.Timer
	timerAt       time.Time // when timer fires; zero if it is stopped
}

type conn[C any] struct {
	value      C
	generation int
	idleSince  time.Time // zero if the connection comes directly from Open
	releases   int       // the number of calls that have ended
	abandoned  bool      // the current call is counted in Pool.abandoned
}

// waiter is a queued call. Either conn or err is set before ready is closed.
type waiter[C any] struct {
	arrived time.Time
	ready   chan struct{}
	conn    *conn[C]
	err     error
}

// New returns a pool without connections.
func New[C any](cfg Config[C]) *Pool[C] {
	cfg.IdleTimeout = cmp.Or(cfg.IdleTimeout, defaultIdleTimeout)
	p := &Pool[C]{cfg: cfg}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Reset closes the idle connections, and the others when their calls end.
func (p *Pool[C]) Reset() {
	p.update(func(time.Time) { p.generation++ })
}

// Close fails the waiting calls and interrupts those whose callers have given up. It waits for the
// remaining calls, and closes all connections.
func (p *Pool[C]) Close() {
	p.update(func(time.Time) {
		p.cancel()
		p.generation++
	})
	p.active.Wait()
}

// update applies a change under the lock, and then does whatever the new state requires.
func (p *Pool[C]) update(change func(now time.Time)) {
	p.mu.Lock()
	now := time.Now()
	if p.openErr != nil && now.Sub(p.openEnded) >= urgentWait && !p.hasWaiters() {
		p.openErr = nil // the server may have room by now
	}
	change(now)
	if p.ctx.Err() != nil {
		p.failWaiters(now, errClosed)
	}
	unwanted := p.removeIdle(func(c *conn[C]) bool { return c.generation != p.generation })
	p.serveWaiters()
	expired, shrinkAt := p.shrink(now)
	p.setTimer(now, earliest(shrinkAt, p.grow(now)))
	p.mu.Unlock()
	for _, c := range append(unwanted, expired...) {
		p.cfg.Close(c.value)
		p.active.Done()
	}
}

// size returns the number of open connections.
func (p *Pool[C]) size() int { return len(p.idle) + p.busy() }

func (p *Pool[C]) busy() int { return sum(p.inUse) }

func (p *Pool[C]) hasWaiters() bool {
	return slices.ContainsFunc(p.waiters[:], func(queue []*waiter[C]) bool { return len(queue) > 0 })
}

func sum(counts [priorities]int) (n int) {
	for _, calls := range counts {
		n += calls
	}
	return n
}

func (p *Pool[C]) maxSize() int {
	if l := p.cfg.Lender; l != nil && l.Size > 0 {
		return min(l.Size, p.cfg.Size+p.cfg.RenewalSize)
	}
	return p.cfg.Size + p.cfg.RenewalSize
}

// admits reports whether another call of the given priority may run. The limits ensure that
// blocked calls of one kind cannot occupy the connections that another kind needs.
func (p *Pool[C]) admits(priority Priority) bool {
	switch {
	case priority == Heartbeat:
		return true
	case priority == Finish:
		return p.inUse[Finish] < p.cfg.RenewalSize
	case priority == Bulk && p.cfg.Size >= minSizeForReserve && p.inUse[Bulk]-p.abandoned[Bulk] >= p.cfg.Size-1:
		return false
	}
	return p.inUse[Poll]+p.inUse[Bulk] < p.cfg.Size
}

// nextPriority returns the priority of the call that gets the next free connection.
func (p *Pool[C]) nextPriority() (Priority, bool) {
	for priority := range priorities {
		if len(p.waiters[priority]) > 0 && p.admits(priority) {
			return priority, true
		}
	}
	return 0, false
}

func (p *Pool[C]) serveWaiters() {
	for last := len(p.idle) - 1; last >= 0; last-- {
		priority, ok := p.nextPriority()
		if !ok {
			p.queuedSince = time.Time{}
			return
		}
		w := p.waiters[priority][0]
		p.waiters[priority] = slices.Delete(p.waiters[priority], 0, 1)
		w.conn = p.idle[last]
		p.idle = slices.Delete(p.idle, last, last+1)
		p.inUse[priority]++
		close(w.ready)
	}
}

// failWaiters fails the calls that were already waiting at the given time.
func (p *Pool[C]) failWaiters(at time.Time, err error) {
	for priority := range priorities {
		p.waiters[priority] = slices.DeleteFunc(p.waiters[priority], func(w *waiter[C]) bool {
			if w.arrived.After(at) {
				return false
			}
			w.err = err
			close(w.ready)
			return true
		})
	}
}

// grow starts to open a connection if one is due. Otherwise it returns when one will be due, or
// the zero time.
func (p *Pool[C]) grow(now time.Time) time.Time {
	priority, waiting := p.nextPriority()
	if !waiting || p.opening || p.size() >= p.maxSize() {
		return time.Time{}
	}
	if p.queuedSince.IsZero() {
		p.queuedSince = now
	}
	if due := p.growthDue(priority); due.After(now) {
		return due
	}
	p.opening = true
	p.active.Add(1)
	go p.open(now, p.generation)
	return time.Time{}
}

// growthDue returns when a connection is opened for the first waiting call of the given priority.
func (p *Pool[C]) growthDue(priority Priority) time.Time {
	minWait := min(openTimeFactor*p.openTime, maxOpenTimeWait)
	due, arrived := p.queuedSince.Add(max(p.scale(growthWait), minWait)), p.waiters[priority][0].arrived
	if arrived.Before(p.queuedSince) { // it waited for its own limit, or a connection was just opened
		arrived = p.queuedSince
	}
	switch {
	case p.size() == 0:
		return time.Time{}
	case p.openErr != nil:
		due = p.queuedSince.Add(p.scale(urgentWait))
	case p.size() < baseSize:
		due = p.queuedSince.Add(p.scale(baseWait))
	case priority == Heartbeat:
		due = earliest(due, arrived.Add(p.scale(heartbeatWait)))
	case p.size()-sum(p.abandoned) < baseSize: // minWait, because an overloaded server also causes abandoned calls
		due = p.queuedSince.Add(max(p.scale(baseWait), minWait))
	case priority != Bulk:
		due = earliest(due, arrived.Add(max(p.scale(urgentWait), minWait)))
	}
	if priority == Heartbeat && p.inUse[Heartbeat] == p.abandoned[Heartbeat] {
		return earliest(due, arrived.Add(maxHeartbeatWait))
	}
	return due
}

// scale lengthens a wait if the server is slow.
func (p *Pool[C]) scale(wait time.Duration) time.Duration {
	return max(wait, latencyFactor*p.latency)
}

// recordLatency records the duration of a successful call. A claim or a finish can only lower the
// latency, because it may have waited for a lock on a server that is otherwise fast.
func (p *Pool[C]) recordLatency(priority Priority, took time.Duration) {
	if priority == Heartbeat || priority == Poll || took < p.latency {
		p.latency = took
	}
}

func (p *Pool[C]) open(started time.Time, generation int) {
	value, err := p.cfg.Open(p.ctx)
	p.update(func(now time.Time) {
		p.opening, p.openErr, p.openEnded, p.queuedSince = false, err, now, now
		if err == nil {
			p.openTime = now.Sub(started)
			p.idle = append(p.idle, &conn[C]{value: value, generation: generation})
		} else if p.size() == 0 {
			p.failWaiters(started, err) // later calls get a new attempt, because the server may be back
		}
	})
	if err != nil {
		p.active.Done()
	}
}

// shrink removes the idle connections that are no longer needed, which the caller must close. It
// also returns when the next one expires, or the zero time.
func (p *Pool[C]) shrink(now time.Time) (expired []*conn[C], next time.Time) {
	if n := len(p.idle); n > 0 && p.idle[n-1].idleSince.IsZero() {
		p.idle[n-1].idleSince = now
	}
	if p.cfg.Lender != nil {
		keep := 0
		if p.runs.needConnection(now, p.cfg.Lender, p.ctx.Err() != nil || p.lenderClosed) {
			keep = min(1, len(p.idle))
		}
		return p.removeOldest(len(p.idle) - keep), earliest(p.runs.nextExpiry, p.checkLender(now))
	}
	for len(p.idle) > 0 {
		timeout := p.cfg.IdleTimeout
		if p.size() > baseSize {
			timeout = min(timeout, surplusIdleTimeout)
		}
		if next = p.idle[0].idleSince.Add(timeout); next.After(now) {
			return expired, next
		}
		expired = append(expired, p.removeOldest(1)...)
	}
	return expired, time.Time{}
}

func (p *Pool[C]) removeOldest(n int) []*conn[C] {
	removed := slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	return removed
}

func (p *Pool[C]) removeIdle(unwanted func(*conn[C]) bool) (removed []*conn[C]) {
	p.idle = slices.DeleteFunc(p.idle, func(c *conn[C]) bool {
		if !unwanted(c) {
			return false
		}
		removed = append(removed, c)
		return true
	})
	return removed
}

// setTimer ensures that update runs no later than at, unless at is zero. It leaves an earlier timer
// alone, so that most calls do not touch the timer.
func (p *Pool[C]) setTimer(now, at time.Time) {
	switch {
	case p.ctx.Err() != nil && p.timer != nil:
		p.timer.Stop()
	case at.IsZero() || !p.timerAt.IsZero() && !at.Before(p.timerAt):
	case p.timer == nil:
		p.timerAt, p.timer = at, time.AfterFunc(at.Sub(now), func() {
			p.update(func(time.Time) { p.timerAt = time.Time{} })
		})
	default:
		p.timerAt = at
		p.timer.Reset(at.Sub(now))
	}
}

// earliest returns the earlier of two times, where the zero time means never.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
