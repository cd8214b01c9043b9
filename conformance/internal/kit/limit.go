package kit

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// maxLimitFactor bounds the extensions of a check's time limit, because a check that polls a faulty
// store can receive responses forever.
const maxLimitFactor = 4

// enforceLimit cancels the check when its time limit has passed, unless the subject is merely slow:
// the check continues as long as a call succeeded within the last Suite.CallLimit, up to
// maxLimitFactor times the limit. enforceLimit returns when the check's context has ended.
func (r *Run) enforceLimit(limit time.Duration, cancel context.CancelCauseFunc) {
	start := time.Now()
	end := start.Add(maxLimitFactor * limit)
	for left := limit; left > 0; {
		if wait.For(r.ctx, left) != nil {
			return
		}
		silenceLimit := r.trace.lastResponse().Add(r.suite.CallLimit)
		left = min(time.Until(end), time.Until(silenceLimit))
	}

	if time.Now().Before(end) {
		cancel(fmt.Errorf("the check took longer than its limit of %v", limit))
		return
	}
	cancel(fmt.Errorf("the check took longer than its limit of %v, "+
		"which was extended to %v because the store kept responding",
		limit, maxLimitFactor*limit))
}

// lastResponse returns when a call last succeeded, or the zero time if no call did.
func (t *trace) lastResponse() (last time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, stats := range t.paces {
		if stats.last.After(last) {
			last = stats.last
		}
	}
	return last
}

// responded reports whether a call of the verb has succeeded.
func (t *trace) responded(verb string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.paces[verb].answered > 0
}
