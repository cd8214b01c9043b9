package wait

import (
	"math/rand/v2"
	"time"
)

// Backoff returns first doubled n times, but at most limit. It does not overflow,
// however large n is. A negative n counts as 0.
func Backoff(first, limit time.Duration, n int) time.Duration {
	n = max(n, 0)
	if first > limit>>n {
		return limit
	}
	return first << n
}

// NextBackoff returns the delay that follows d: twice d, but at most limit.
func NextBackoff(d, limit time.Duration) time.Duration { return Backoff(d, limit, 1) }

// Jitter returns a random duration between d/2 and d, so that clients that
// failed together do not retry together. d must not be negative.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
