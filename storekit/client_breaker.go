package storekit

import (
	"time"

	"github.com/anarchon-go/anarchon/internal/base/wait"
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

// maxOpenInterval is the longest time from the beginning of one attempt to open an unavailable store
// to that of the next, unless the attempt itself takes longer. It is short because, after an outage,
// other instances wait only 12.5 s by default before they take over this instance's runs.
const maxOpenInterval = 5 * time.Second

// breaker is a circuit breaker that counts a plugin's consecutive failures: early exits and failed
// starts. Starts that fail because of the store neither open nor reset it. It does not read the clock.
//
// A start while the breaker is open is a trial (half-open): calls wait for the new process and are
// sent to it. If the process runs for healthyAfter the count is reset, and if it exits sooner the
// count grows by one.
type breaker struct {
	restartPolicy
	failures      int // the plugin's own failures
	storeFailures int // starts that failed because of the store, since the plugin was last ready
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

// recordStoreFailure counts a start that could not open the store, and returns the delay before the
// next start. took is how long the start lasted.
func (b *breaker) recordStoreFailure(took time.Duration) time.Duration {
	delay := b.restartDelay(b.allFailures())
	b.storeFailures++

	limit := max(maxOpenInterval-took, b.minDelay)
	return min(delay, limit)
}

// allFailures returns the number of consecutive failures of either kind.
func (b *breaker) allFailures() int { return b.failures + b.storeFailures }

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
