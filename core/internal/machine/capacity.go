package machine

// A claim that waits for MaxRuns capacity polls for it about once a second, at random times. If every
// claim did, n claims would cost n² polls, because they also wait n times as long. So only the first
// MaxPollingClaims poll, which is enough to use freed capacity within about a millisecond. The others
// sleep, and a random one replaces each polling claim that leaves. A queue would be simpler, but its
// backlog would hold back every newer slot.

// MaxPollingClaims is how many claims in a capacityWaiters list poll for capacity.
const MaxPollingClaims = 1000

// capacityWaiters holds the claims in state claimAtCapacity. A claim's index is its waiterNumber - 1.
type capacityWaiters []*Claim

// waitersFor returns the list in which c waits. Retries have their own, because they yield to other
// claims, which must therefore not sleep behind them.
func (m *Machine) waitersFor(c *Claim) *capacityWaiters {
	if c.startsRetry() {
		return &m.waitingRetries
	}
	return &m.waitingClaims
}

// addCapacityWaiter adds c to its list if it is not there yet, and reports whether c must poll.
func (m *Machine) addCapacityWaiter(c *Claim) (polls bool) {
	if c.waiterNumber == 0 {
		list := m.waitersFor(c)
		*list = append(*list, c)
		c.waiterNumber = int32(len(*list))
	}
	return c.waiterNumber <= MaxPollingClaims
}

// removeCapacityWaiter removes c from its list, if it is there. If c was polling, a sleeping claim wakes.
func (m *Machine) removeCapacityWaiter(c *Claim) {
	if c.waiterNumber == 0 {
		return
	}

	list := m.waitersFor(c)
	sleeping := len(*list) - MaxPollingClaims
	if c.waiterNumber <= MaxPollingClaims && sleeping > 0 {
		next := (*list)[MaxPollingClaims+m.randN(int64(sleeping))]
		list.swap(c, next)
		m.runTimers.SetIfEarlier(next, 0)
	}
	list.remove(c)
}

func (l capacityWaiters) swap(a, b *Claim) {
	a.waiterNumber, b.waiterNumber = b.waiterNumber, a.waiterNumber
	l[a.waiterNumber-1] = a
	l[b.waiterNumber-1] = b
}

// remove moves the last claim to c's position.
func (l *capacityWaiters) remove(c *Claim) {
	last := len(*l) - 1
	l.swap(c, (*l)[last])
	c.waiterNumber = 0

	(*l)[last] = nil
	*l = (*l)[:last]
	if last == 0 {
		*l = nil // a burst must not keep its memory
	}
}
