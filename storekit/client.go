package storekit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Client runs one plugin and is the store that it serves. It is safe for
// concurrent use.
//
// Concurrent claims, heartbeats and finishes go to the plugin in batches; a claim or a
// heartbeat that is alone goes at once, a finish after 5 ms, those of a burst within 25 ms.
//
// Every call has a deadline. A plugin that dies, or hangs, is started again at once, with the
// same configuration, and after repeated deaths with growing pauses; see [State]. Calls in
// flight at its death end as [store.ErrUnknown] if they were sent; calls that come while it is
// down wait for it within their deadline and then end as [store.ErrNotApplied], with the
// plugin's last words.
type Client struct {
	launcher

	healthTimeout time.Duration // constants, but for tests
	slowAfter     time.Duration

	closing    context.Context // ends when Close begins
	beginClose context.CancelFunc
	life       context.Context // ends when Close has waited long enough
	endLife    context.CancelCauseFunc
	supervisor sync.WaitGroup // starts the plugin again
	calls      sync.WaitGroup // in flight; added to with mu held, and not when closing
	closeOnce  func() error

	claims     *lane[store.ClaimRequest, store.ClaimAnswer]
	heartbeats *lane[store.HeartbeatRequest, store.HeartbeatAnswer]
	finishes   *lane[store.FinishRequest, store.FinishAnswer]
	grants     grants
	leases     atomic.Bool // described as a lease backend: grants judges it
	events     mailbox[Event]

	mu       sync.Mutex
	gen      *generation // the last that was ready; nil until the first
	state    State
	changed  chan struct{} // closed, and replaced, when the state changes
	breaker  breaker
	lastErr  error     // why it is down
	toldAway time.Time // when the log said last that the store is still not there
}

var (
	_ store.Store        = (*Client)(nil)
	_ store.JobsRecaller = (*Client)(nil)
	_ store.Batcher      = (*Client)(nil)
	_ store.Pauser       = (*Client)(nil)
)

// finishGather: nobody waits for the answer to a finish, and handlers of a few milliseconds
// end one after the other.
const finishGather = 5 * time.Millisecond

func newClient(l launcher) *Client {
	c := &Client{
		launcher:      l,
		healthTimeout: healthTimeout,
		slowAfter:     slowAfter,
		changed:       make(chan struct{}),
		breaker:       breaker{policy: defaultPolicy},
	}
	c.closing, c.beginClose = context.WithCancel(context.Background())
	c.life, c.endLife = context.WithCancelCause(context.Background())
	c.closeOnce = sync.OnceValue(c.close)
	c.claims = newLane(c.life, c.sendClaims)
	c.heartbeats = newLane(c.life, c.sendHeartbeats)
	c.finishes = newLane(c.life, c.sendFinishes)
	c.claims.eager, c.finishes.gather = true, finishGather
	c.events = mailbox[Event]{most: maxEvents, deliver: c.tell, missed: func(n int) { c.tell(EventsDropped{time.Now(), n}) }}
	logger := l.spec.Logger.With("plugin", l.name)
	c.log = newLogQueue(logger, func(n int) { c.emit(LinesDropped{time.Now(), n}) })
	return c
}

// maxEvents is how many events wait for a callback.
const maxEvents = 10_000

// emit tells an event to whom it may concern. It does not wait.
func (c *Client) emit(e Event) {
	if c.spec.OnEvent != nil {
		c.events.put(e, 1)
	}
}

func (c *Client) tell(e Event) {
	defer func() {
		if v := recover(); v != nil {
			c.log.say(slog.LevelError, "the event callback panicked", "panic", fmt.Sprint(v))
		}
	}()
	c.spec.OnEvent(e)
}

// Info says what the plugin is; nothing, before a store that it was opened without is there.
func (c *Client) Info() Info {
	if g := c.current(); g != nil {
		return g.info
	}
	return Info{}
}

// PID returns the process id of the plugin, 0 while none runs. It changes with
// every restart. With [Plugin.InProcess] it is the service's own.
func (c *Client) PID() int {
	if g := c.current(); g != nil {
		return g.proc.pid()
	}
	return 0
}

// State says where the plugin is in its life.
func (c *Client) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Close stops the plugin: new calls are refused, calls in flight are waited for,
// the plugin closes its store and exits. What takes longer than
// [Plugin.CloseTimeout] altogether is cut off: the calls then end as
// [store.ErrUnknown], and the process is killed with its whole group. An error
// says what did not end well; in any case nothing is left behind. A logger or a
// callback that blocks delays Close by a second at most; it must not be called
// by that callback. Later calls return the same.
func (c *Client) Close() error { return c.closeOnce() }

func (c *Client) close() (err error) {
	c.mu.Lock()
	c.beginClose()
	c.mu.Unlock()
	deadline, forCalls := time.Now().Add(c.spec.CloseTimeout), c.spec.CloseTimeout*2/5
	if !endsWithin(forCalls, c.calls.Wait) {
		err = fmt.Errorf("calls in flight did not end within %v", forCalls)
	}
	c.endLife(errClosed)
	c.supervisor.Wait() // a launch under way was cut off, and cleans up within a bound
	if c.gen != nil {
		err = errors.Join(err, c.gen.close(deadline))
	}
	if err != nil {
		err = c.about("close", err)
	}
	c.end(err)
	return err
}

// end makes the client's last words heard, for a while.
func (c *Client) end(err error) {
	c.mu.Lock()
	c.setState(StateClosed)
	c.mu.Unlock()
	c.emit(Closed{time.Now(), err})
	grace := time.Now().Add(flushGrace)
	c.log.box.flush(grace) // may itself give rise to an event
	c.events.flush(grace)
}
