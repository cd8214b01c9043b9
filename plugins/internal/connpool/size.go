package connpool

import (
	"math/rand/v2"
	"slices"
	"time"
)

// grow starts to open a connection if one is due. Otherwise it returns when one will be due, or
// the zero time.
func (p *Pool[C]) grow(now time.Time) time.Time {
	if _, waiting := p.nextPriority(now); !waiting || p.opening || p.size() >= p.cfg.Size+p.cfg.RenewalSize {
		return time.Time{}
	}

	if p.queuedSince.IsZero() {
		p.queuedSince = now
	}
	holdsRuns := p.isReady(now, Heartbeat) || p.isReady(now, Finish)
	if p.reconnectAt.After(now) && !holdsRuns {
		return p.reconnectAt
	}
	if due := p.growthDue(now); due.After(now) {
		return due
	}

	p.opening = true
	p.active.Add(1)
	go p.open(now, p.generation)
	return time.Time{}
}

// growthDue returns when a connection is opened for the waiting calls.
func (p *Pool[C]) growthDue(now time.Time) time.Time {
	due := p.queuedSince.Add(growthWait)
	switch {
	case p.size() == 0:
		return time.Time{}
	case p.openErr != nil:
		return due
	case p.size() < baseSize:
		return p.queuedSince.Add(baseWait)
	case p.isReady(now, Heartbeat):
		return earliest(due, p.waiters[Heartbeat][0].arrived.Add(heartbeatWait))
	}
	return due
}

func (p *Pool[C]) open(started time.Time, generation int) {
	open := p.cfg.Open
	if p.cfg.Lender != nil {
		open = p.borrow
	}
	value, err := open(p.ctx)

	p.update(func(now time.Time) {
		p.opening = false
		p.openErr = err
		p.queuedSince = now
		if p.cfg.Lender == nil {
			p.recordOpen(now, now.Sub(started), err)
		}

		if err != nil {
			if p.size() == 0 {
				p.failWaiters(started, err) // later calls get a new attempt, because the server may be back
			}
			return
		}

		lifetime := p.cfg.MaxLifetime + rand.N(p.cfg.MaxLifetime/10+1)
		p.idle = append(p.idle, &conn[C]{value: value, generation: generation, expires: now.Add(lifetime)})
	})
	if err != nil {
		p.active.Done()
	}
}

// shrink removes the idle connections that are no longer needed, which the caller must close. It
// also returns when it must be called again, or the zero time.
func (p *Pool[C]) shrink(now time.Time) (unused []*conn[C], next time.Time) {
	if n := len(p.idle); n > 0 && p.idle[n-1].idleSince.IsZero() {
		p.idle[n-1].idleSince = now
	}
	if p.cfg.Lender != nil {
		return p.shrinkLoan(now)
	}

	for len(p.idle) > 0 {
		next = p.idle[0].idleSince.Add(idleTimeout)
		if next.After(now) && len(p.idle) <= baseSize {
			return unused, next
		}
		unused = append(unused, p.idle[0])
		p.idle = slices.Delete(p.idle, 0, 1)
	}
	return unused, time.Time{}
}
