package monitor

import (
	"time"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
)

const (
	// A call is slow if it takes longer than maxRoundTrips round trips plus maxWork. A backend
	// without server-side logic needs several round trips for one claim.
	maxRoundTrips = 4
	maxWork       = 100 * time.Millisecond

	// longestRoundTrip keeps an instance that has started during an overload from taking it for distance.
	longestRoundTrip = 200 * time.Millisecond

	// The quickest call counts as the round trip for one to two times roundTripPeriod. That must outlast
	// an overload, and must end because a failover can move the store further away.
	roundTripPeriod = 10 * time.Minute
)

// Latency distinguishes a busy store from a distant one. It takes the quickest recent call for the
// round trip. The zero value assumes a nearby store.
type Latency struct {
	current, previous time.Duration // the quickest calls of this period and of the one before
	periodEnd         monotonic.Time
}

// Record records the duration of a call that the store has answered.
func (l *Latency) Record(now monotonic.Time, took time.Duration) {
	if now < l.periodEnd {
		l.current = min(l.current, took)
		return
	}

	l.previous = l.current
	if l.periodEnd == 0 || now >= l.periodEnd.Add(roundTripPeriod) { // the period before had no calls
		l.previous = took
	}
	l.current = took
	l.periodEnd = now.Add(roundTripPeriod)
}

// IsSlow reports whether a call has taken longer than the store's distance explains.
func (l *Latency) IsSlow(took time.Duration) bool {
	return took > maxRoundTrips*min(l.current, l.previous, longestRoundTrip)+maxWork
}
