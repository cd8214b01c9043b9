package overview

import "time"

// InactiveAfter is how long a job must have gone without a run that was due before tools assume that
// the job was removed.
const InactiveAfter = 7 * 24 * time.Hour

// isCancelled reports whether the slot of a one-off job, which did not run, counts as cancelled
// instead of missed. The store does not show that instances have removed a job. A job that was
// forgotten before its slot is therefore cancelled immediately, and any other job once the slot has
// been reported as missed for [InactiveAfter].
func (p *pastSlots) isCancelled(slot int64) bool {
	j := p.job
	d := p.facts.Settings
	if !d.IsOneOff() {
		return false
	}
	if at := j.Record.ForgottenAt; at != 0 && at <= slot {
		return true
	}

	missedAt := max(slot+max(p.facts.CatchUp(slot), d.MaxLate).Milliseconds(), d.Since)
	return j.Now-missedAt > InactiveAfter.Milliseconds()
}
