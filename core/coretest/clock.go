package coretest

import (
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// Clock is a fake clock that changes only when a test sets it. Pass it to a store with [WithClock],
// to an instance with [core.Options.Now], or to both. It is safe for concurrent use. The zero value
// reads the zero time.
//
// Setting a Clock does not fire timers. As in production, an instance notices the change when its
// next timer fires, at most a minute later.
type Clock struct {
	mu  sync.Mutex
	now time.Time
}

// NewClock returns a clock set to now.
func NewClock(now time.Time) *Clock { return &Clock{now: now} }

// Now returns the clock's current time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Set sets the clock, forward or back.
func (c *Clock) Set(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = now
}

// Advance moves the clock forward by d, or back if d is negative.
func (c *Clock) Advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// Option configures [NewStore].
type Option struct{ apply func(*model.Options) }

// WithClock makes the store use c to evaluate leases and lateness, and to set Now in its responses.
func WithClock(c *Clock) Option {
	return Option{func(o *model.Options) { o.Now = c.Now }}
}
