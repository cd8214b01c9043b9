package core

import "time"

// This file holds the timeouts of store calls and the delays between their retries.

// callTimeout returns the timeout of a store call for the job. Several calls must fit into one
// lease.
func callTimeout(j *job) time.Duration { return j.spec.callTimeout() }

func (p *jobPolicy) callTimeout() time.Duration {
	return min(max(p.Timing.Lease/3, 250*time.Millisecond), maxCallTimeout)
}

// maxCallTimeout is shorter than the time for which a read of the namespace record stays fresh.
const maxCallTimeout = 10 * time.Second

// sharedCallTimeout returns the timeout of a call on which many jobs depend. It follows the longest
// lease, so that one job with a short lease cannot stop the others on a slow store.
func (m *machine) sharedCallTimeout() time.Duration {
	return min(max(m.recall.leases.max/3, time.Second), maxCallTimeout)
}

// backoff returns an exponential delay that starts at 100 ms and is randomly shortened by up to
// half. It is capped at limit (but at no less than 50 ms), so that a store that recovers is noticed
// within about one heartbeat.
func (m *machine) backoff(tries int, limit time.Duration) time.Duration {
	d := min(100*time.Millisecond<<min(tries-1, 10), max(limit, 50*time.Millisecond))
	return d/2 + time.Duration(m.randN(int64(d/2)))
}
