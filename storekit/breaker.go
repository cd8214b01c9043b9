package storekit

import (
	"time"

	"github.com/anarchon-go/anarchon/internal/wait"
)

// restartPolicy determines when a plugin that has exited is restarted.
type restartPolicy struct {
	healthyAfter time.Duration // a plugin that ran this long before exiting resets the failure count
	minDelay     time.Duration
	maxDelay     time.Duration
	breakAfter   int // consecutive failures after which calls fail fast while the plugin is down
}

var defaultPolicy = restartPolicy{
	healthyAfter: 10 * time.Second,
	minDelay:     100 * time.Millisecond,
	maxDelay:     30 * time.Second,
	breakAfter:   5,
}

// breaker is a circuit breaker that counts a plugin's consecutive failures: early exits and failed
// starts. It does not read the clock.
//
// A start while the breaker is open is a trial (half-open): calls wait for the new process and are
// sent to it. If the process runs for healthyAfter the count is reset, and if it exits sooner the
// count grows by one.
type breaker struct {
	restartPolicy
	failures int
}

// recordFailure counts a failure and returns the delay before the next start. ran is how long the
// plugin was ready, or 0 if it never became ready.
func (b *breaker) recordFailure(ran time.Duration) time.Duration {
	if ran >= b.healthyAfter {
		b.failures = 0
	}

	delay := b.restartDelay(b.failures)
	b.failures++
	return delay
}

// broken reports whether calls are refused while the plugin is down.
func (b *breaker) broken() bool { return b.failures >= b.breakAfter }

// restartDelay returns the delay before a start that follows n earlier consecutive failures. The
// first restart is immediate. Later delays grow exponentially and are jittered so that many hosts
// do not restart their plugins at the same time.
func (b *breaker) restartDelay(n int) time.Duration {
	if n == 0 {
		return 0
	}
	return wait.Jitter(wait.Backoff(b.minDelay, b.maxDelay, n-1))
}
