package connpool

import (
	"context"
	"time"
)

// A server that lacks CPU divides it among the calls in flight, so each further call slows all others, until
// every call times out. A server that waits for its disk or for a lock is not harmed by concurrent calls. A ping
// tells the two apart, because it needs only CPU. While the server lags, a call therefore waits for the call in
// flight, for a multiple of the last ping's delay. For example, after a ping that was 200 ms late:
//
//	0 s  A claim is sent.
//	1 s  A poll arrives, and waits.
//	3 s  The claim returns, and the poll is sent on the same connection.
//	4 s  A finish arrives, and waits.
//	7 s  The poll has taken 20 times the delay, so its connection may be dead. The finish gets another.
//
// Turns change no timeout. Calls do not take turns without Config.PingAfter, or while a short lease is held.

const (
	// pingsPerCall is about how many times longer than a ping a call takes on a server that lacks CPU.
	pingsPerCall = 20
	// maxTurn is the longest time for which a call in flight delays the others.
	maxTurn = 10 * time.Second
	// latePing is the delay from which a ping shows that the server lags.
	latePing = 100 * time.Millisecond
	// pingInterval is how often a server that lags is pinged even if no connection is idle, so that one
	// late ping has no lasting effect.
	pingInterval = 5 * time.Second
	// roundTripLifetime is how long all responses must be late before the server counts as more distant,
	// as it can be after a failover.
	roundTripLifetime = 10 * time.Minute
)

// lag measures how late the server responds. It belongs to the pool, because a borrowed connection is
// returned too soon to have a history.
type lag struct {
	roundTrip   time.Duration // the duration of the quickest response
	roundTripAt time.Time     // when a response was last less than latePing slower than roundTrip
	pingDelay   time.Duration // how much longer than roundTrip the last ping took
	pingedAt    time.Time     // when pingDelay was set
	until       time.Time     // the server lags until overloadPeriod after a late ping or a slow call
}

func (l *lag) recordRoundTrip(now time.Time, took time.Duration) {
	if took < l.roundTrip || now.Sub(l.roundTripAt) > roundTripLifetime {
		l.roundTrip = took
	}
	if took-l.roundTrip < latePing {
		l.roundTripAt = now
	}
}

// recordCall records a call that has succeeded.
func (l *lag) recordCall(now time.Time, took time.Duration) {
	l.recordRoundTrip(now, took)
	if took >= slowResponse {
		l.until = now.Add(overloadPeriod)
	}
}

// recordPing records a ping that has succeeded.
func (l *lag) recordPing(now time.Time, took time.Duration) {
	l.recordRoundTrip(now, took)
	l.recordDelay(now, took-l.roundTrip)
}

// recordDelay records the delay of a ping, or of a login, which also needs only CPU.
func (l *lag) recordDelay(now time.Time, delay time.Duration) {
	l.pingDelay = delay
	l.pingedAt = now
	if delay >= latePing {
		l.until = now.Add(overloadPeriod)
	}
}

// takesTurns reports whether calls currently wait for the call in flight.
func (p *Pool[C]) takesTurns(now time.Time) bool {
	return p.cfg.PingAfter > 0 && now.Before(p.lag.until) && now.After(p.shortLeaseEnd)
}

// isPingDue reports whether a call must ping the server even if its connection was not idle. A heartbeat
// never has to, because a lease depends on its time.
func (p *Pool[C]) isPingDue(priority Priority) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	return priority != Heartbeat && p.takesTurns(now) && now.Sub(p.lag.pingedAt) >= pingInterval
}

// maxTurnOf returns for how long a call in flight may delay a call with the given context. For a heartbeat or a
// finish that is half of its timeout, which is in proportion to its lease. The limit applies to each call in
// flight, so a call that waits for several can use up its timeout.
func maxTurnOf(ctx context.Context, priority Priority) time.Duration {
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && (priority == Heartbeat || priority == Finish) {
		return min(maxTurn, time.Until(deadline)) / 2
	}
	return maxTurn
}

// turnAt returns when the first waiting call of a priority stops waiting for the calls in flight. It returns
// the zero time if no such call has to wait.
func (p *Pool[C]) turnAt(now time.Time, priority Priority) time.Time {
	if len(p.waiters[priority]) == 0 || p.busy() == 0 || !p.takesTurns(now) {
		return time.Time{}
	}

	newest := p.busyConns[len(p.busyConns)-1]
	turn := min(pingsPerCall*p.lag.pingDelay, p.waiters[priority][0].maxTurn)
	at := earliest(newest.busySince.Add(turn), p.lag.until)
	if !at.After(now) {
		return time.Time{}
	}
	return at
}

// nextTurnAt returns the earliest turnAt of all priorities.
func (p *Pool[C]) nextTurnAt(now time.Time) (at time.Time) {
	for priority := range priorities {
		at = earliest(at, p.turnAt(now, priority))
	}
	return at
}
