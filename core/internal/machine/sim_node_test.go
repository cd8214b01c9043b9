package machine

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
)

// simNode is a host with a wall clock and a monotonic clock. At most one process runs on it.
type simNode struct {
	world *simWorld
	no    int
	name  string
	proc  *simProcess

	offset int64 // wall clock − true time
	lag    int64 // total time that the monotonic clock was stopped by suspends

	paused    bool // frozen or suspended: nothing runs on the node
	suspended bool
	pausedAt  int64
	pauses    int   // number of pauses so far
	resumed   int64 // true time when the last pause ended

	partition     simPartition // the current partition from the store; 0 if there is none
	partitionEnds int64

	starts         int
	deployed       int   // the version of the job timings that the next process uses
	disturbedAt    int64 // true time of the last fault that affected the node
	ownFaultAt     int64 // like disturbedAt, but without the calls that an outage of the store failed
	settledAt      int64 // true time when the effects of the last pause or clock step end
	clockSetBackAt int64 // true time when its wall clock last went back
	wokeAt         int64 // true time when it last woke from a suspend
}

func newSimNode(w *simWorld, no int) *simNode {
	n := &simNode{world: w, no: no, name: string(rune('a' + no)), clockSetBackAt: -1 << 62, wokeAt: -1 << 62}
	n.offset = int64(w.plan.skews[no])
	return n
}

func (n *simNode) wall() int64 { return simEpoch + n.world.now + n.offset }
func (n *simNode) mono() int64 { return n.world.now - n.lag }

// disturb records a fault on the node, which exempts it for a while from the invariants that apply
// only to healthy instances.
func (n *simNode) disturb() {
	n.disturbedAt = max(n.disturbedAt, n.world.now)
	n.ownFaultAt = n.world.now
}

// disturbClocks records a clock fault. The exemption lasts for maxSleep, because a process may not
// notice the change until its timer next fires.
func (n *simNode) disturbClocks() {
	n.disturbedAt = n.world.now + int64(maxSleep+time.Second)
	n.settledAt = n.disturbedAt
	n.ownFaultAt = n.world.now
}

// start starts a process unless one is running.
func (n *simNode) start() {
	if n.proc != nil || n.paused || n.world.violation != nil {
		return
	}

	n.starts++
	n.proc = newSimProcess(n, fmt.Sprintf("%s%d", n.name, n.starts))
	n.world.record(simEntry{actor: n.proc.name, what: "starts"})
	n.proc.begin()
}

// startIn starts a process after d, unless fault injection has ended by then. From that point on,
// only simWorld.finish starts processes.
func (n *simNode) startIn(d time.Duration) {
	n.world.after(d, func() {
		if !n.world.healed {
			n.start()
		}
	})
}

// crash ends the process as kill -9 does.
func (n *simNode) crash() {
	if n.proc == nil {
		return
	}
	n.world.record(simEntry{actor: n.proc.name, what: "crashes"})
	n.proc.die()
}

// pause freezes the node for d. A suspend also stops its monotonic clock.
func (n *simNode) pause(d time.Duration, suspend bool) {
	if n.paused {
		return
	}

	n.disturb()
	n.paused = true
	n.suspended = suspend
	n.pausedAt = n.world.now
	n.pauses++
	what := "freezes for {d}"
	if suspend {
		what = "is suspended for {d}"
	}
	n.world.record(simEntry{actor: n.name, what: what, d: d})

	pause := n.pauses
	n.world.after(d, func() {
		if n.paused && n.pauses == pause {
			n.wake()
		}
	})
}

func (n *simNode) wake() {
	d := n.world.now - n.pausedAt
	if n.clockSetBackAt >= n.pausedAt {
		n.clockSetBackAt = n.world.now // the process could not notice the step during the pause
	}
	if n.suspended {
		n.lag += d
		n.wokeAt = n.world.now
		n.disturbClocks()
		// A claim that was waiting for the store's clock resumes its wait only now.
		n.settledAt += int64(n.world.plan.maxTiming(func(t *jobspec.Timing) time.Duration { return t.MaxLate }))
	}

	n.paused = false
	n.suspended = false
	n.resumed = n.world.now
	n.disturb()
	n.settledAt = max(n.settledAt, n.world.now)

	n.world.record(simEntry{actor: n.name, what: "wakes"})
	if n.proc != nil {
		n.proc.wake(d)
	}
}

// stepClock moves the wall clock by the given amount.
func (n *simNode) stepClock(by time.Duration) {
	n.offset += int64(by)
	n.disturbClocks()
	if by < 0 {
		n.clockSetBackAt = n.world.now
	}
	n.world.record(simEntry{actor: n.name, what: "has its wall clock stepped by {d}", d: by})
}

// clocksMissedTime reports whether both clocks may have missed time since the given true time: a
// suspend stopped the monotonic clock, and the wall clock was set back. A process cannot measure
// its lease in that case, so the lease invariants do not apply.
//
// Limit: steady clocks.
func (n *simNode) clocksMissedTime(since int64) bool {
	return n.clockSetBackAt >= since && n.wokeAt >= since
}

// wentBack reports whether the wall clock was set back recently, so that a slot that was due may no
// longer be due.
//
// Limit: steady clocks.
func (n *simNode) wentBack() bool { return n.world.now-n.clockSetBackAt < int64(15*time.Minute) }

// cutOff partitions the node from the store for d.
func (n *simNode) cutOff(how simPartition, d time.Duration) {
	n.partition = how
	n.partitionEnds = n.world.now + int64(d)
	n.disturb()
	n.world.record(simEntry{actor: n.name, what: "is cut off from the store for {d}: {text}", d: d, text: how.String()})
	n.world.after(d, func() {
		if n.partition != 0 && n.world.now >= n.partitionEnds {
			n.reconnect()
		}
	})
}

func (n *simNode) reconnect() {
	if n.partition != 0 {
		n.partition = 0
		n.disturb()
		n.world.record(simEntry{actor: n.name, what: "reaches the store again"})
	}
}

func (n *simNode) heal() {
	if n.paused {
		n.wake()
	}
	n.reconnect()
	if off := time.Duration(n.offset); off.Abs() > time.Second {
		n.stepClock(-off)
	}
}

// healthySince returns the true time since which the process, its node, its calls and the store
// have been free of faults. ok is false if a fault is active now.
//
// Limit: "Which slots run", an outage, a stalled process or a restart delays a slot.
func (p *simProcess) healthySince() (since int64, ok bool) {
	n := p.node
	reachesStore := n.partition == 0 && !n.world.store.down() && p.faultyCalls <= 0
	if !p.isActive() || !reachesStore {
		return 0, false
	}

	since = max(p.started, n.disturbedAt, n.world.store.disturbedAt)
	return since, since <= n.world.now
}

// isActive reports whether the process is running, and is neither stopping nor stalled.
func (p *simProcess) isActive() bool { return !p.dead && !p.stopping && !p.node.paused }

// skew returns how far the store's clock is ahead of the node's wall clock.
func (n *simNode) skew() time.Duration { return time.Duration(n.world.store.offset - n.offset) }
