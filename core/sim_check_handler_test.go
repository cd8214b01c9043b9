package core

import (
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/supervision"
)

// simClockSlack is how late a machine may react to a wall clock that moved forward by less than
// jumpBound. Timers use the monotonic clock, so they do not reflect such a step.
const simClockSlack = jumpBound + 100*time.Millisecond

// checkRunning verifies a running handler after each step of its process.
func (h *simHandler) checkRunning() {
	p, now := h.p, h.p.w.now
	spec := &h.r.job.spec
	h.checkCancelled()
	h.checkSupervised()
	if spec.Timeout > 0 && h.cause == nil && now-h.beganAt-h.pausedFor > int64(spec.Timeout+simClockSlack) {
		p.fail(ruleTimeout, h.r, "runs the handler for %v, although its timeout is %v", time.Duration(now-h.beganAt-h.pausedFor), spec.Timeout)
	}
	if p.w.plan.kind != store.KindLease || h.r.lease == leaseLost || h.stuck || h.r.phase != phaseRunning {
		return
	}
	h.checkAssumedLease()
	over := -h.leaseLeft()
	if over > simClockSlack && !h.unconfirmed {
		p.fail(ruleUnconfirmed, h.r, "did not emit Unconfirmed, although its lease expired %v ago on its own clock", over)
	}
	if over > simClockSlack && h.cause == nil && spec.OnUnconfirmed == CancelHandler {
		p.fail(ruleUnconfirmed, h.r, "did not cancel its handler, although its lease expired %v ago on its own clock", over)
	}
}

// checkSupervised verifies that a supervised handler is cancelled once its lease has expired and the
// run was granted again.
func (h *simHandler) checkSupervised() {
	p, r := h.p, h.grant.run
	if !p.w.plan.supervised || p.w.plan.kind != store.KindLease || h.cause != nil || -h.leaseLeft() <= simClockSlack {
		return
	}
	p.w.coverage.StepsWithoutLease++
	if next := r.last(); next != h.grant && r.max <= h.r.policy.Timing.MaxAttempts {
		p.fail(ruleRival, h.r, "has not cancelled attempt %d, although attempt %d was granted to %s", h.grant.number, next.number, next.proc.name)
	}
}

// checkNotice verifies that a run whose bad end is reported has ended, without success, and was not
// reported before.
func (p *simProcess) checkNotice(n *supervision.Notice) {
	l := p.w.store.ledgerOf(n.Job)
	r := l.runs[n.Slot]
	if n.Kind == supervision.Granted || p.w.plan.kind != store.KindLease {
		return
	}
	if !l.remembers(r) || (n.Kind == supervision.Interrupted && r.ended && r.attempt(store.Token(n.Token)).outcome == 0) {
		return // see notifyClosed and notifyOutcome
	}
	if a := r.attempt(store.Token(n.Token)); n.Kind == supervision.Interrupted && a != r.last() && a.outcome == 0 && r.max > 1 && p.jobs[l.no].spec.Timing.MaxAttempts == 1 {
		return // the run was taken over during a deploy that changes MaxAttempts; see notifyOutcome
	}
	p.w.coverage.Notices++
	if !r.ended || r.notified || r.last().outcome == store.OutcomeSuccess {
		l.fail(ruleNotice, n.Slot, "%s emits a notice of kind %d; the run has ended: %v, as %v, and was reported before: %v", p.name, n.Kind, r.ended, r.last().status(), r.notified)
	}
	r.notified = true
}

// leaseLeft returns the remaining lease as the holder computes it: from when the last accepted
// renewal was sent, on whichever of its two clocks has advanced further.
func (h *simHandler) leaseLeft() time.Duration {
	r, now := h.r, h.p.instant()
	return r.leaseLen - max(now.mono.Sub(r.leaseFrom.mono), time.Duration(now.wall-r.leaseFrom.wall), 0)
}

// assumedLease returns leaseLeft, or 0 if the handler no longer relies on its lease.
func (h *simHandler) assumedLease() time.Duration {
	if h.r.phase != phaseRunning || h.r.lease == leaseLost || h.done || h.p.dead {
		return 0
	}
	return h.leaseLeft()
}

// exemptFromLeaseChecks reports whether clock faults since the last renewal prevent the holder from
// knowing its lease: the store's clock jumped forward, or both of the node's clocks missed time.
func (h *simHandler) exemptFromLeaseChecks() bool {
	return h.grant.storeClockJumped || h.p.node.clocksMissedTime(h.renewedAt)
}

const simGrain = 2 * time.Millisecond // the store counts whole milliseconds

// checkAssumedLease verifies that the holder does not assume a longer lease than the store grants.
func (h *simHandler) checkAssumedLease() {
	a := h.grant
	left := h.assumedLease()
	if left <= simGrain || h.exemptFromLeaseChecks() {
		return
	}
	now := h.p.w.store.now()
	if !a.live(now + int64((left-simGrain)/time.Millisecond) - 1) {
		h.p.fail(ruleAssumedLease, h.r, "assumes that it holds attempt %d for %v more, but %s", a.number, left, h.p.w.store.ledgerOf(h.run.Job).describe(a.run, now))
	}
}

// checkUnconfirmed verifies that a lease did not expire while its holder was healthy for the whole
// length of the lease.
func (h *simHandler) checkUnconfirmed() {
	since, ok := h.p.healthySince()
	if ok && since < h.p.w.now-h.grant.length*int64(time.Millisecond)-int64(time.Second) {
		h.p.fail(ruleHealthy, h.r, "let its lease expire, although it has been healthy since %s", simClock(since))
	}
}

// recordReturn records the outcome that the process must report for a handler that has returned.
func (p *simProcess) recordReturn(h *simHandler) {
	if _, finished := p.checks.ended[h.r]; finished {
		return // the attempt was already finished because the handler ignored its timeout or its cancellation
	}
	h.recordRetryDuty()
	var panicked *PanicError
	out := store.OutcomeFailed
	switch {
	case errors.As(h.result, &panicked), errors.Is(h.cause, ErrTimeout):
	case h.result == nil:
		out = store.OutcomeSuccess
	case h.grant.run.cancelled && h.r.cancellation != nil:
		out = store.OutcomeInterrupted
	case h.cause != nil && p.w.plan.kind == store.KindLease && h.r.job.spec.Timing.MaxAttempts == 1:
		return // ruleBegunOnce covers this case
	case h.cause != nil && p.w.plan.kind == store.KindLease:
		out = store.OutcomeReleased
	case h.cause != nil:
		out = store.OutcomeInterrupted
	}
	p.checks.ended[h.r] = simEnded{outcome: out, at: p.node.mono(), once: h.stuck && p.stopping}
}

// simEnded holds the expected outcome of an attempt whose handler returned or never started.
type simEnded struct {
	outcome store.Outcome
	at      int64 // monotonic time of the first finish
	once    bool  // shutdown had abandoned the handler, so the finish is not retried
}

func (p *simProcess) checkFinish(r *attempt, req *store.FinishRequest) {
	if h := p.handler(r); h != nil && !(h.stuck && (errors.Is(h.cause, ErrTimeout) || h.grant.run.cancelled)) {
		p.fail(ruleReturned, r, "finishes the attempt as %v while its handler is still running", req.Outcome)
	}
	if h := p.handler(r); h != nil {
		h.recordRetryDuty()
	}
	if p.checks.lost[r] {
		p.fail(ruleLost, r, "reports %v after the store reported the run as lost", req.Outcome)
	}
	if a := p.w.store.ledgerOf(req.Job).runs[req.Slot].attempt(req.Token); a != nil && a.finishSentAt == 0 {
		a.finishSentAt = p.instant().ms()
	}
	e, ok := p.checks.ended[r]
	if !ok { // its handler never started
		p.checks.ended[r] = simEnded{outcome: req.Outcome, at: p.node.mono(), once: p.stopping && r.renewalStopped}
	} else if e.outcome != req.Outcome {
		p.fail(ruleOutcome, r, "finishes the attempt as %v, but the handler's result implies %v", req.Outcome, e.outcome)
	}
}

// checkUnrecorded verifies that a finish was retried for StopTimeout before it was reported, and
// that the result is kept unless the process is stopping or a newer slot has closed the run.
func (p *simProcess) checkUnrecorded(e *Unrecorded) {
	if a := p.w.store.ledgerOf(e.Run.Job).runs[e.Run.Slot].attempt(e.Run.Token); a != nil {
		a.finishAbandoned = true
	}
	for r, ended := range p.checks.ended {
		if r.slot == e.Run.Slot && r.job.spec.Name == e.Run.Job && r.number == e.Run.Attempt {
			if tried := time.Duration(p.node.mono() - ended.at); tried < r.job.spec.Timing.StopTimeout && !ended.once && !p.isPastLastFinish(r) {
				p.fail(ruleRepeat, r, "abandons its finish after %v; the stop timeout is %v", tried, r.job.spec.Timing.StopTimeout)
			}
			if r.ended && !p.stopping && r.job.newestGranted <= r.slot {
				p.fail(ruleResultKept, r, "drops the result of attempt %d", r.number)
			}
		}
	}
}

// isPastLastFinish reports whether a supervised shutdown has no time left for another finish of r.
func (p *simProcess) isPastLastFinish(r *attempt) bool {
	limit := p.w.plan.grace + r.policy.Timing.StopTimeout - r.policy.callTimeout()
	return p.w.plan.supervised && p.stopping && p.node.mono()-p.checks.stoppedMono >= int64(limit)
}

// checkResultsFirst verifies that a claim is not sent while a result of its job is unrecorded,
// unless the store serves reads or the claim is manual.
func (p *simProcess) checkResultsFirst(c *claim) {
	if p.w.plan.kind != store.KindLease || c.manual != nil || p.m.health.Reads.Err == nil || p.node.resumed == p.w.now {
		return // after a stall, a later input of the same step may have failed a read
	}
	for _, s := range c.job.runStates() {
		if a, granted := s.(*attempt); granted && a.finishErr != nil {
			p.fail(ruleResultKept, c, "claims before it has recorded the result of %s", simSlot(a.slot))
		}
	}
}

// checkLost verifies that an attempt reported as lost has no recorded outcome in the store.
func (p *simProcess) checkLost(e *Lost) {
	l := p.w.store.ledgerOf(e.Run.Job)
	if a := l.runs[e.Run.Slot].attempt(e.Run.Token); a != nil && a.outcome != 0 && !l.forgotten(a) {
		l.fail(ruleUnproven, e.Run.Slot, "%s reports attempt %d as lost, but the store has recorded its %v", p.name, a.number, a.outcome)
	}
}
