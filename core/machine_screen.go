package core

import (
	"time"

	"github.com/anarchon-go/anarchon/core/internal/screen"
	"github.com/anarchon-go/anarchon/core/store"
)

// isScreenable reports whether a read may replace the request that c is about to send. That is
// never so for a resent claim, whose earlier request may have been granted.
func (c *claim) isScreenable() bool {
	return !c.resent && c.origin == originNew && c.reason == store.ReasonScheduled && c.manual == nil &&
		c.job.spec.Timing.Jitter >= screen.MinJitter
}

// readTimeout returns the timeout of a read before c, whose own call has the given timeout.
func (c *claim) readTimeout(claimTimeout time.Duration) time.Duration {
	return screen.ReadTimeout(claimTimeout, elapsed(c.deadline, c.sent.ms()))
}

// permitsScreening reports whether reads may replace claims now. They may not during an outage,
// because the machine takes the response to a claim as proof that the store accepts writes.
func (m *machine) permitsScreening() bool {
	return m.hasLeases() && m.supportsJobsQuery && !m.health.inOutage
}
