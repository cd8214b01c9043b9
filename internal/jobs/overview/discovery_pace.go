package overview

import "time"

const (
	// minSlowListing is the duration below which a listing never delays the next one.
	minSlowListing = 50 * time.Millisecond
	// minSlowFirstListing is the same for the first listing, which may have to open connections.
	minSlowFirstListing = 500 * time.Millisecond
	// listingIdleFactor is the ratio of the delay to the extra duration of a listing of jobs: an extra
	// 100 ms delays the next listing by 250 s. A listing of records follows and costs as much, so one
	// reader keeps a core of the store busy for 2/2500 of the time, or about 0.1 %.
	listingIdleFactor = 2500
	// maxListingDelay bounds how long a new job of another instance stays unknown.
	maxListingDelay = time.Hour
)

// listingPace decides when a [Discovery] lets the store list its jobs, instead of reading the known
// jobs by name. The longer a listing takes, the longer is the delay before the next one.
//
// In its methods, jitter is a random number from 0 to 1, which spreads the listings of instances that
// started together.
type listingPace struct {
	hasListed bool
	isFirst   bool          // the last successful listing was the first
	ended     time.Time     // when the last listing ended
	scale     float64       // the factor by which jitter shortens the delay, from 0.5 to 1
	last      time.Duration // the duration of the last successful listing
	cost      time.Duration // the duration of a listing, not counting a stall; 0 if listings are cheap
	byName    time.Duration // the shortest read of all jobs by name since then; 0 if there was none
	retry     time.Duration // the delay after a failed listing; 0 after a successful one
}

// isDue reports whether the store should list its jobs. Only the time that a read by name saves
// counts, so a store on which both take about as long is listed every other time.
func (p *listingPace) isDue(now time.Time) bool {
	// The factor 2 is a margin: a listing that takes up to twice as long as a read by name causes no
	// delay. extraCost can be negative, but p.retry cannot, so the delay is at least 0.
	extraCost := p.cost - 2*p.byName
	delay := min(max(p.retry, listingIdleFactor*extraCost), maxListingDelay)
	return now.Sub(p.ended) >= time.Duration(p.scale*float64(delay))
}

// recordListing records a successful listing. A slow one counts as a stall unless the one before
// it was slow too; for the first, see recordListingOfRecords.
func (p *listingPace) recordListing(now time.Time, took time.Duration, jitter float64) {
	cost := min(took, p.last) // the faster of the last two listings; 0 for the first
	if cost < minSlowListing {
		cost = 0
	}
	*p = listingPace{hasListed: true, isFirst: !p.hasListed, ended: now, scale: 1 - jitter/2, last: took, cost: cost}
}

// recordListingOfRecords records a successful listing of records. A large database slows it down as
// much as a listing of jobs, so it can confirm a slow first listing without the cost of a second.
func (p *listingPace) recordListingOfRecords(took time.Duration) {
	if p.isFirst && min(took, p.last) >= minSlowFirstListing {
		p.cost = min(took, p.last)
	}
}

// recordFailure records a failed listing. A quick failure costs the store nothing, and causes no delay.
func (p *listingPace) recordFailure(now time.Time, took time.Duration, jitter float64) {
	if took >= minSlowFirstListing {
		p.ended = now
		p.scale = 1 - jitter/2
		// Back off exponentially: listings that fail after 10 s cause delays of 40 s, 160 s and so on.
		p.retry = min(4*max(p.retry, took), maxListingDelay)
	}
}

// recordReadByName records the duration of a read of all known jobs.
func (p *listingPace) recordReadByName(took time.Duration) {
	if p.byName == 0 || took < p.byName {
		p.byName = took
	}
}

// recordOutage records a failed read by name, which shows that a failed listing was not too large.
func (p *listingPace) recordOutage() {
	if p.retry > 0 {
		p.endBackoff()
	}
}

// endBackoff makes the next listing due.
func (p *listingPace) endBackoff() { p.cost, p.retry = 0, 0 }
