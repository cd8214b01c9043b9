package machine

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// This file checks the rule by which the tools explain a slot. The rule is the subject here: no other check
// relies on its verdict.

// toolsVerdict evaluates the slot from the store alone, as a tool does, with the settings of v.
func (v *simJobView) toolsVerdict(slot int64) control.Verdict {
	r := v.p.world.store.jobs(v.ledger.job)
	spec := JobSpec{Schedule: v.spec.Schedule, jobPolicy: &jobPolicy{Timing: v.spec.Timing, extendedCatchUp: v.spec.ExtendedCatchUp}}
	settings, _ := Registration{spec: spec}.Definition()
	record := r.Records.Jobs[v.ledger.job].Value

	f := control.SlotFacts{
		Job:       v.ledger.job,
		Settings:  &settings,
		State:     statesByName(r.States.Jobs)[v.ledger.job],
		Record:    &record,
		Namespace: &r.Records.Namespace.Value,
	}
	if f.State != nil && f.State.Last.Attempt > 0 {
		f.Previous = control.RunOf(v.ledger.readLastRun(f.State.Last), f.State.End)
	}
	return f.Evaluate(slot, r.States.Now)
}

// readLastRun returns the history from last on, as far as a tool reads it.
func (l *simLedger) readLastRun(last store.Attempt) []store.Attempt {
	if last.Attempt > 1 {
		ans, _ := l.world.store.history(l.job, store.MaxHistory)
		if i := slices.Index(ans.Attempts, last); i >= 0 {
			return ans.Attempts[i:]
		}
	}
	return []store.Attempt{last}
}

// checkToolsVerdict compares the tools' verdict on a slot that was not granted with the ledger. settled is the
// result of isSettled.
func (v *simJobView) checkToolsVerdict(slot int64, settled bool) {
	l, w := v.ledger, v.p.world
	if !w.plan.hasJobsQuery() {
		return
	}

	fail := func(format string, args ...any) { w.fail(ruleTools, w.store.dueAt(slot), l.job, slot, format, args...) }
	verdict := v.toolsVerdict(slot)
	w.coverage.countVerdict(verdict)

	paused := v.pausedAt(slot)
	reportedAsPaused := verdict.Fate == control.SlotPaused
	reportedAsOverlap := verdict.Fate == control.SlotOverlapped
	reportedAsOwed := verdict.Fate == control.SlotOwed
	switch {
	case verdict.Fate == control.SlotGranted:
		fail("the tools report the slot as granted")
	case paused != reportedAsPaused && !v.wasExemptFromEndedPause(slot):
		fail("paused at the slot's time: %v, but the tools report the fate %d", paused, verdict.Fate)
	case reportedAsOverlap && !l.mayHaveBeenHeldAt(slot):
		fail("the tools report an overlap, but no run had a lease at the slot's time")
	case !reportedAsOverlap && !reportedAsPaused && v.wasOverlapped(slot):
		fail("a run was held at the slot's time, but the tools report the fate %d", verdict.Fate)
	case !reportedAsOwed && verdict.Fate != control.SlotClaimable && v.isOwed(slot):
		fail("the slot is owed, but the tools report the fate %d", verdict.Fate)
	case reportedAsOwed && verdict.Obstacle == control.NoObstacle && settled:
		// This case shows only that the tools and the instances agree. ruleOwed judges by the ledger.
		fail("the tools report that the slot will run, but %s has left it alone", v.p.name)
	}
}

// wasOverlapped reports whether the newest run before slot was held at its time, and so has skipped it.
func (v *simJobView) wasOverlapped(slot int64) bool {
	l := v.ledger
	held := l.heldAt(slot)
	if held == nil || !v.skipsOverlap() {
		return false
	}
	return !l.hasRunBetween(held.slot, slot) && !l.world.store.wentBackSince(held.attempts[0].at)
}

func (c *simCoverage) countVerdict(v control.Verdict) {
	switch {
	case v.Fate == control.SlotPaused:
		c.VerdictsPaused++
	case v.Fate == control.SlotOverlapped:
		c.VerdictsOverlapped++
	case v.Fate == control.SlotMissed:
		c.VerdictsMissed++
	case v.Fate == control.SlotOwed && v.Obstacle != control.NoObstacle:
		c.VerdictsDelayed++
	}
}
