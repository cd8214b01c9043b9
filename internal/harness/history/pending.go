package history

import (
	"math"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history/allowed"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// A call is pending if the history does not show whether it took effect. This file computes the
// states that a job's pending calls can have produced before an answered call; see leaseChecker.
// A pending call is identified by its index n in leaseChecker.pending, and bit n of
// leaseState.over is set once the call has taken effect or no longer can.

func isPending(o *Op) bool { return o.Class == Lost || o.InFlight }

// latest returns the last store time at which a pending call can have taken effect.
func (o *Op) latest() int64 {
	last := int64(math.MinInt64)
	if o.Class == Answered {
		last = o.Now()
	}
	for _, effect := range o.Maybe {
		if effect.At == 0 || o.Heartbeat != nil {
			return math.MaxInt64
		}
		last = max(last, effect.At)
	}
	return last
}

// hasToken reports whether the call is a heartbeat or finish whose token satisfies matches.
func (o *Op) hasToken(matches func(store.Token) bool) bool {
	if o.Heartbeat != nil {
		return matches(o.Heartbeat.Token)
	}
	return o.Finish != nil && matches(o.Finish.Token)
}

// branches returns s and all states that pending calls can have produced from s before o takes
// effect.
func (l *leaseChecker) branches(s leaseState, o *Op) []leaseState {
	states := []leaseState{l.settled(s)}
	for i := 0; i < len(states); i++ { // states grows, so that pending calls can follow each other
		for n, pending := range l.pending {
			if marked(states[i].over, n) || pending.Call > o.Return {
				continue
			}
			if !l.budget.spend() {
				return nil
			}

			for _, next := range l.effects(states[i], n, o) {
				next.over = mark(next.over, n)
				next = l.settled(next)
				isCovered := slices.ContainsFunc(states, func(t leaseState) bool { return t.covers(next) })
				if !isCovered {
					states = append(states, next)
				}
			}
		}
	}
	return states
}

// effects returns the states after the n-th pending call, if it had its effect before o.
func (l *leaseChecker) effects(s leaseState, n int, o *Op) (after []leaseState) {
	pending := l.pending[n]
	answeredAt := o.Now()
	try := func(job *model.Job, at int64) {
		isTooLate := l.rising && at > answeredAt+clockOrder
		if isTooLate || job.Equal(s.job) {
			return // the effect is later than o, or changes nothing
		}
		if next, ok := l.changed(s, job, at); ok {
			after = append(after, next)
		}
	}

	if pending.InFlight && pending.Class == Answered {
		for _, job := range answeredStep(s.job, pending) {
			try(job, pending.Now())
		}
		return after
	}

	for i, effect := range pending.Maybe {
		if effect.At == 0 { // any time after the run was handed over
			if slot, _ := pending.Slot(); !handedOver(s.job, slot) {
				continue
			}
			effect.At = s.now // o may be a refusal whose Now is later than that of the next write
			if l.order == allInOrder || !l.rising {
				effect.At = max(answeredAt, s.now)
			}
		}

		// A heartbeat's candidate time is only a lower bound, so move it to the earliest possible time.
		earliest := s.now - clockOrder
		if l.rising && pending.Heartbeat != nil {
			if i+1 < len(pending.Maybe) && pending.Maybe[i+1].At <= earliest {
				continue // the next candidate is clamped to the same time
			}
			effect.At = max(effect.At, earliest)
		}

		isOutOfOrder := l.rising && (effect.At > answeredAt+clockOrder || effect.At < earliest)
		if isOutOfOrder || l.laterTwin(s, n, o, effect) {
			continue
		}
		if !l.budget.spend() {
			return nil
		}

		for _, job := range atEdge(s.job, effect.At, pending) {
			if applyEffect(job, pending, effect) {
				try(job, effect.At)
			}
		}
	}
	return after
}

// handedOver reports whether the run was released and has been neither taken over nor closed.
func handedOver(j *model.Job, slot int64) bool {
	return slices.ContainsFunc(unfinished(j), func(u store.UnfinishedRun) bool { return u.Slot == slot && !u.Open })
}

// unfinished returns the job's unfinished runs. It reads at a time far in the future, so that the
// model clamps no lease.
func unfinished(j *model.Job) []store.UnfinishedRun { return j.Unfinished(math.MaxInt64 / 2) }

// laterTwin reports whether an identical, later heartbeat can also have had the effect. The
// search then attributes the effect to the later heartbeat only. No behaviour is lost, because the n-th
// pending call can do anything that its twin could do afterwards.
func (l *leaseChecker) laterTwin(s leaseState, n int, o *Op, effect Effect) bool {
	pending := l.pending[n]
	for i, twin := range l.pending[n+1:] {
		isIdentical := pending.Heartbeat != nil && twin.Heartbeat != nil && *pending.Heartbeat == *twin.Heartbeat
		if !isIdentical {
			continue
		}

		isStillPending := twin.Call <= o.Return && !marked(s.over, n+1+i)
		isEarlyEnough := len(twin.Maybe) > 0 && twin.Maybe[0].At <= effect.At
		if isStillPending && isEarlyEnough {
			return true
		}
	}
	return false
}

// settled marks the pending calls that can no longer take effect. This merges states that differ
// only in whether such a call had an effect.
func (l *leaseChecker) settled(s leaseState) leaseState {
	if !l.rising {
		return s
	}

	newest, granted := s.job.Newest()
	runs := unfinished(s.job)
	for n, pending := range l.pending {
		if marked(s.over, n) {
			continue
		}

		slot, _ := pending.Slot()
		run := slices.IndexFunc(runs, func(u store.UnfinishedRun) bool { return u.Slot == slot })
		isStale := func(t store.Token) bool {
			isReleased := t == runs[run].Token && !runs[run].Open
			return t < runs[run].Token || isReleased
		}

		isRunOver := run < 0 && granted && slot <= newest // the run has ended, or can never be granted
		hasStaleToken := run >= 0 && pending.hasToken(isStale)
		isTooOld := l.last[n] < s.now-clockOrder
		if isRunOver || hasStaleToken || isTooOld {
			s.over = mark(s.over, n)
		}
	}
	return s
}

func marked(set string, n int) bool { return set[n/8]&(1<<(n%8)) != 0 }

func mark(set string, n int) string {
	b := []byte(set)
	b[n/8] |= 1 << (n % 8)
	return string(b)
}

// applyEffect applies the call to j at effect.At and reports whether the result is consistent. A
// claim must be granted with effect.Token, or refused if effect.Token is 0.
func applyEffect(j *model.Job, o *Op, effect Effect) bool {
	switch {
	case o.Claim != nil:
		a, err := j.ClaimSeen(effect.At, *o.Claim, effect.Token)
		won := a.Verdict == store.VerdictWon
		mustWin := effect.Token != 0
		return err == nil && won == mustWin && a.Token == effect.Token
	case o.Heartbeat != nil:
		return j.Heartbeat(effect.At, *o.Heartbeat).Renewed
	default:
		return j.Finish(effect.At, *o.Finish).Recorded
	}
}

// atEdge returns the copies of a job to which a pending call is applied.
func atEdge(before *model.Job, now int64, o *Op) []*model.Job {
	if o.Claim == nil {
		return []*model.Job{before.Clone()}
	}
	return allowed.AtEdge(before, now)
}
