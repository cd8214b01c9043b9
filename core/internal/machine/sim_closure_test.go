package machine

import (
	"maps"
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// This file simulates an operator who closes slots. Unlike the tools, the operator also closes an overdue slot
// if the job is paused or an instance has MaxRuns, and does not wait for the alert.

// seedCloses selects half of the seeds with retries.
func seedCloses(seed uint64) bool { return (seed%13 == 1 || seed%13 == 2) && *simClose != "off" }

// simClosure is what the observer knows about a closed slot.
type simClosure struct {
	at    int64             // true time
	reads map[simRead]int64 // simLedger.reads at that time
}

// simRead identifies the reads of one process, either for retries or for catch-up.
type simRead struct {
	p          *simProcess
	forRetries bool
}

// recordRead records that the store serves a read of the jobs now.
func (w *simWorld) recordRead(read simRead, jobs []string) {
	for _, job := range jobs {
		l := w.store.ledgerOf(job)
		l.reads[read] = w.now
		if l.closesAfterRead && read.forRetries && l.announcedRetryAt <= w.store.now() {
			l.closesAfterRead = false
			w.after(0, func() { w.operator.closeOpenSlot(l) })
		}
	}
}

func (l *simLedger) isClosed(slot int64) bool { return l.closures[slot] != nil }

// closeSlots closes what is open in about half of the jobs. For some waiting retries, it does that at the worst
// time, just after an instance has read that the retry is due.
func (o *simOperator) closeSlots(r *rand.Rand) {
	for _, l := range o.world.ledger {
		switch {
		case r.IntN(2) == 0:
		case l.announcedRetryAt > o.world.store.now() && r.IntN(2) == 0:
			l.closesAfterRead = true
		default:
			o.closeOpenSlot(l)
		}
	}
}

// closeOpenSlot closes the job's last failure, or else its newest slot if that is overdue or missed.
func (o *simOperator) closeOpenSlot(l *simLedger) {
	w := o.world
	if len(l.open) > 0 {
		return
	}

	if run := l.runs[l.newest]; run != nil && run.last().outcome == store.OutcomeFailed {
		if slot := run.slot - int64(run.retry); !l.isClosed(slot) {
			w.coverage.FailuresClosed++
			o.close(l, slot, run.slot)
			return
		}
	}

	due := l.schedule.Prev(store.Time(w.store.now()))
	slot := due.UnixMilli()
	age := kernel.Elapsed(w.store.now(), slot)
	old, changed := l.spec(0).Timing, l.spec(1).Timing
	mayBeClaimed := age <= kernel.MaxStartAge(max(old.MaxLate, changed.MaxLate))
	if due.IsZero() || slot <= l.newest || mayBeClaimed || l.isClosed(slot) {
		return
	}

	if age < max(old.CatchUp, l.catchUp) {
		w.coverage.OverdueSlotsClosed++
	} else {
		w.coverage.MissedSlotsClosed++
	}
	o.close(l, slot, slot)
}

// close closes a scheduled slot and its retries up to the stored slot last.
func (o *simOperator) close(l *simLedger, slot, last int64) {
	w := o.world
	l.closures[slot] = &simClosure{at: w.now, reads: maps.Clone(l.reads)}
	if l.announcedRetryAt > w.store.now() {
		w.coverage.WaitingRetriesClosed++
	}

	_, err := o.as("kim").CloseSlots(simContext, l.job, operator.SlotRange{First: slot, Last: last})
	o.finishAction(simEntry{what: "closes the slot", job: l.job, slot: slot}, err)
}

// recordClaimOfClosedSlot records whether a claim that is being sent must not lead to a start. A claim that may
// have been granted keeps the result of its earlier request.
//
// Limit: guarantee 2, a claim whose response was lost is resent.
func (v *simJobView) recordClaimOfClosedSlot(req *store.ClaimRequest) {
	l := v.ledger
	retry := retryNumberOf(req)
	closure := l.closures[req.Slot-int64(retry)]
	if closure == nil || v.p.checks.unanswered[req.ID] || req.Reason == store.ReasonTakeover {
		return
	}

	switch {
	case v.hasReadShortlyBefore(closure, retry > 0):
		l.world.coverage.ClaimsRacingClosure++
	case retry == 0 && v.couldNotCheck(req.Slot):
	case retry == 0 && v.isDueAgain(closure, req):
	default:
		l.closedClaims[req.ID] = true
	}
}

// hasReadShortlyBefore reports whether the process has read the job before the closure, and in the last minute.
//
// Limit: closure.go.
func (v *simJobView) hasReadShortlyBefore(c *simClosure, forRetries bool) bool {
	readAt, ok := c.reads[simRead{v.p, forRetries}]
	return ok && v.p.world.now-readAt <= int64(time.Minute)
}

// isDueAgain reports whether req is within MaxLate only because the store's clock went back after the closure.
//
// Limit: steady clocks.
func (v *simJobView) isDueAgain(c *simClosure, req *store.ClaimRequest) bool {
	return req.Reason == store.ReasonScheduled && v.p.world.store.wentBackSince(c.at)
}

// checkClosedStart verifies that the handler of a does not start a closed slot.
func (p *simProcess) checkClosedStart(a *Attempt) {
	if l := p.world.store.ledgerOf(a.job.spec.Name); l.closedClaims[a.id] {
		since := time.Duration(p.world.now - l.closures[a.scheduledSlot()].at)
		p.fail(ruleClosed, a, "starts the slot, which was closed %v ago", since)
	}
}
