package session

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// progressInterval is the minimum time between two lines of brief progress.
const progressInterval = 15 * time.Second

// BriefProgress is like [Session.Progress] for output that must stay short. It returns a line for
// the first result, the first failure and a pass after a retry, and otherwise at most every 15
// seconds. It returns "" for all other results.
func (s *Session) BriefProgress(res kit.Result) string {
	s.mu.Lock()
	firstFailure := res.Outcome.Bad() && !s.failureShown
	passedAfterRetry := res.Outcome == kit.Pass && len(res.Retries) > 0
	due := firstFailure || passedAfterRetry || time.Since(s.lastProgress) >= progressInterval
	if due {
		s.lastProgress = time.Now()
		s.failureShown = s.failureShown || firstFailure
	}
	s.mu.Unlock()

	if !due {
		return ""
	}
	return s.Progress(res)
}
