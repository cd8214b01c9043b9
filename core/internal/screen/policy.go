package screen

import "time"

const (
	// MinBatch is the smallest number of claims for which a read is worth its round trip.
	MinBatch = 8

	// MinJitter is the smallest jitter with which a job's claims are screened. The read delays a
	// claim by one round trip. If the jitter were not much longer than that, an instance that
	// reads would keep losing to one that does not, and would therefore keep reading.
	MinJitter = 250 * time.Millisecond

	// MinReadTimeout is the shortest [ReadTimeout] with which a read is likely to complete.
	MinReadTimeout = 50 * time.Millisecond

	// minShare is the share of avoidable claims from which an instance reads. With n instances
	// the share is about 1 - 1/n, so six or more instances read. One of three instances reads only
	// when it falls behind the others, as in a large burst.
	minShare = 0.8

	// window is the number of claims after which the weight of a claim has fallen to 1/e.
	window = 1024

	// minWeight keeps the first few claims of a process from deciding alone.
	minWeight = 32

	// Reading is suspended for minSuspension after a failure. The time doubles with every further
	// failure, up to maxSuspension.
	minSuspension = 5 * time.Second
	maxSuspension = 10 * time.Minute
)

// Policy decides whether to read before claiming, from the share of recent claims that were lost in
// a way that a read detects. The zero value does not read. A Policy is not safe for concurrent use.
//
// Times are on a monotonic clock with an arbitrary origin.
type Policy struct {
	avoidable, total float64 // counts of claims that decay with every further claim

	readInVain  int           // claims that were read since a read last resolved any
	suspendedAt time.Duration // when the latest suspension began
	suspension  time.Duration // its length; 0 after a useful read
}

// RecordClaim counts one claim, whether it was sent or resolved. avoidable is the result of
// [Resolvable] for its answer.
func (p *Policy) RecordClaim(avoidable bool) {
	const decay = 1 - 1.0/window
	p.avoidable, p.total = p.avoidable*decay, p.total*decay+1
	if avoidable {
		p.avoidable++
	}
}

// RecordRead records that a read for n claims resolved some of them. A long series of reads that
// resolve nothing counts as a failure. That happens if the backend omits fields of the state.
func (p *Policy) RecordRead(now time.Duration, n, resolved int) {
	if resolved > 0 {
		p.readInVain, p.suspension = 0, 0
	} else if p.readInVain += n; p.readInVain >= window {
		p.RecordFailure(now)
	}
}

// RecordFailure suspends reading, because a read failed, timed out or is not supported. Reads that
// were in flight together count as one failure.
func (p *Policy) RecordFailure(now time.Duration) {
	if !p.isSuspended(now) {
		p.readInVain, p.suspendedAt, p.suspension = 0, now, min(max(2*p.suspension, minSuspension), maxSuspension)
	}
}

func (p *Policy) isSuspended(now time.Duration) bool {
	return p.suspension > 0 && now-p.suspendedAt < p.suspension
}

// ShouldRead reports whether a batch of n claims should be preceded by a read.
func (p *Policy) ShouldRead(now time.Duration, n int) bool {
	return n >= MinBatch && p.total >= minWeight && p.avoidable >= minShare*p.total && !p.isSuspended(now)
}

// ReadTimeout returns the timeout of a read that precedes a claim. claimTimeout is the timeout of
// the claim's own call, and left is the time until the claim is too late or the next slot is due.
//
// The result also limits the wait before the read. It is short because both delay the claim, and the
// scheduler counts a lease from before them.
func ReadTimeout(claimTimeout, left time.Duration) time.Duration { return min(claimTimeout/8, left/4) }
