package screen

import "time"

const (
	// MinBatch is the smallest number of claims for which a read is worth its round trip.
	MinBatch = 8

	// MinJitter is the smallest jitter with which a job's claims are screened. The read delays a
	// claim by one round trip. If the jitter were not much longer than that, an instance that
	// reads would keep losing to one that does not, and would therefore keep reading.
	MinJitter = 250 * time.Millisecond

	// minShare is the share of avoidable claims from which an instance reads. With n instances
	// the share is about 1 - 1/n, so three instances do not read, and six or more do.
	minShare = 0.8

	// window is the number of claims after which the weight of a claim has fallen to 1/e.
	window = 1024

	// minWeight keeps the first few claims of a process from deciding alone.
	minWeight = 32

	// suspension is how long an instance does not read after a read has failed.
	suspension = time.Minute
)

// Policy decides whether to read before claiming, from the share of recent claims that a read saved
// or would have saved. The zero value does not read. A Policy is not safe for concurrent use.
//
// Times are on a monotonic clock with an arbitrary origin.
type Policy struct {
	avoidable, total float64 // counts of claims that decay with every further claim

	failed   bool
	failedAt time.Duration
}

// Record counts one claim. After a read, avoidable means that the read resolved the claim, so reads
// that come too early to see the winner turn reading off. Without a read, it is the estimate of
// [Resolvable].
func (p *Policy) Record(avoidable bool) {
	const decay = 1 - 1.0/window
	p.avoidable, p.total = p.avoidable*decay, p.total*decay+1
	if avoidable {
		p.avoidable++
	}
}

// RecordFailure suspends reading, because a read failed, timed out or is not supported.
func (p *Policy) RecordFailure(now time.Duration) { p.failed, p.failedAt = true, now }

// ShouldRead reports whether a batch of n claims should be preceded by a read.
func (p *Policy) ShouldRead(now time.Duration, n int) bool {
	if p.failed && now-p.failedAt < suspension {
		return false
	}
	return n >= MinBatch && p.total >= minWeight && p.avoidable >= minShare*p.total
}

// ReadTimeout returns the timeout of a read that precedes claims with the given timeout. It is short
// because the read delays the claims, and the scheduler counts a lease from before the read.
func ReadTimeout(claimTimeout time.Duration) time.Duration { return claimTimeout / 8 }
