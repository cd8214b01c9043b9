package core

import "time"

// skipIdleSweep postpones a due sweep, and the read of the namespace record that accompanies it, if
// Options.IdlePoll is set and this instance is idle. The sweep's timer keeps its usual interval, so
// an instance that becomes busy sweeps as promptly as it does without the option. A pause needs no
// sweep, because the controller reads the record before any scheduled run if its copy is stale.
func (m *machine) skipIdleSweep(now instant) {
	s := &m.recall
	if m.idlePoll == 0 || now.mono < s.sweepAt || s.inFlight != recallNone || !m.recallsEnabled() {
		return
	}
	pollDue := now.since(s.sweepSent) >= m.idlePoll || !now.time().Before(nextIdlePoll(s.sweepSent.time(), m.idlePoll))
	if !pollDue && m.isIdle() {
		s.sweepAt = now.mono + int64(m.sweepInterval())
	}
}

// isIdle reports whether nothing on this instance depends on the next sweep.
func (m *machine) isIdle() bool {
	switch {
	case m.recall.sweepRequested || m.recall.tries > 0 || m.health.InOutage || m.healthError() != nil:
		return false
	case m.pending > 0 || len(m.handlers) > 0 || m.control.HasOpenRequest():
		return false
	}
	for _, j := range m.jobs {
		if j.needsCatchUp || len(j.runStates()) > 0 {
			return false
		}
	}
	return true
}

// nextIdlePoll returns the first multiple of interval on the wall clock after t, or t if interval
// is 0. All instances use the same multiples, so that they wake the database together.
func nextIdlePoll(t time.Time, interval time.Duration) time.Time {
	return t.Add(t.Truncate(interval).Add(interval).Sub(t)) // Add keeps t's monotonic reading
}
