package machine

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// errSimService is the result of a handler that has used the service's context after its end.
var errSimService = &HandlerError{Err: context.Canceled, Text: context.Canceled.Error(), Canceled: true}

// endServiceContext makes the handlers that use the service's context return within 2 s. In a quarter of
// the seeds, those are the handlers with an even token.
func (p *simProcess) endServiceContext() {
	if p.world.plan.seed%4 != 2 || p.world.plan.supervised {
		return
	}

	for _, h := range p.handlers {
		if h.run.Token%2 == 0 && h.obeys != ignores {
			h.endAt = min(h.endAt, p.world.now+p.rand.Int64N(int64(2*time.Second)))
			h.result = errSimService
			h.schedule()
		}
	}
}

// handsOverFailures reports whether the instances run Go handlers on a lease store.
func (p *simPlan) handsOverFailures() bool { return p.kind == store.KindLease && !p.supervised }

// maxGrace returns the longest time for which a shutdown leaves a handler uncancelled.
func (p *simPlan) maxGrace() time.Duration {
	if p.grace == 0 && !p.supervised {
		return 3 * time.Second
	}
	return p.grace
}

func (p *simProcess) sinceStop() time.Duration {
	return time.Duration(p.node.mono() - p.checks.stoppedMono)
}

// failsByShutdown reports whether the handler's error must hand its run over, although the handler was
// not cancelled.
func (h *simHandler) failsByShutdown() bool {
	p := h.p
	mayRestart := h.allowsRestart() && !h.overlapsNextSlot() && h.result != errSimPermanent
	return p.stopping && mayRestart && !h.knowsNewerRun()
}

// knowsNewerRun reports whether the process knows that a newer run than the handler's was granted. Unless the
// observer has seen the process learn that, only the machine shows it.
func (h *simHandler) knowsNewerRun() bool {
	l, now := h.p.view(h.run.Job).ledger, h.p.instant()
	if l.newest <= h.run.Slot {
		return false
	}

	hasLearned := l.runs[l.newest].knownTo(h.p) && l.newest <= now.Millis()
	return hasLearned || h.r.isSuperseded(now)
}

// allowsRestart reports whether the store and the job's settings let a shutdown restart the run.
func (h *simHandler) allowsRestart() bool {
	return h.p.world.plan.handsOverFailures() && h.r.policy.Timing.MaxAttempts > 1
}

// overlapsNextSlot reports whether the job allows overlaps, and the slot after the handler's is due.
// Only the stored slot can be superseded, so the ScheduledAt of a re-run does not count.
func (h *simHandler) overlapsNextSlot() bool {
	next := h.r.job.spec.Schedule.Next(store.Time(h.run.Slot))
	isDue := !next.IsZero() && next.UnixMilli() <= h.p.instant().Millis()
	return h.r.policy.Timing.Overlap == store.OverlapAllow && isDue
}

// checkGraceWasGiven verifies that a shutdown does not cancel the handler too early.
func (h *simHandler) checkGraceWasGiven() {
	if !errors.Is(h.cause, ErrStopped) {
		return
	}

	plan := h.p.world.plan
	grace := plan.grace
	if !h.allowsRestart() || h.overlapsNextSlot() {
		grace = plan.maxGrace()
	}
	if grace > plan.grace {
		h.p.world.coverage.FinalGraces++
	}
	if waited := h.p.sinceStop(); waited < grace {
		h.p.fail(ruleGrace, h.r, "cancels the handler %v after the shutdown began, want %v", waited, grace)
	}
}

// checkGraceEnds verifies that a shutdown cancels the handler in time.
func (h *simHandler) checkGraceEnds() {
	p := h.p
	if !p.stopping || h.cause != nil {
		return
	}

	grace := p.world.plan.grace
	hasNewerRun := p.world.store.ledgerOf(h.run.Job).newest > h.run.Slot
	if !h.allowsRestart() || h.overlapsNextSlot() || hasNewerRun {
		grace = p.world.plan.maxGrace()
	}
	if waited := p.sinceStop(); waited >= grace {
		p.fail(ruleGrace, h.r, "has not cancelled the handler %v after the shutdown began, want %v", waited, grace)
	}
}
