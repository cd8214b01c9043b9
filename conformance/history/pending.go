package history

import (
	"math"
	"slices"

	"github.com/anarchon-go/anarchon/conformance/internal/allowed"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

func isPending(o *Op) bool { return o.Class == Lost || o.InFlight }

// latest returns the last store time at which a pending call can have taken effect.
func (o *Op) latest() int64 {
	last := int64(math.MinInt64)
	if o.Class == Answered {
		last = o.Now()
	}
	for _, e := range o.Maybe {
		if e.At == 0 || o.Heartbeat != nil {
			return math.MaxInt64
		}
		last = max(last, e.At)
	}
	return last
}

// hasToken reports whether the call is a heartbeat or finish whose token satisfies such.
func (o *Op) hasToken(such func(store.Token) bool) bool {
	if o.Heartbeat != nil {
		return such(o.Heartbeat.Token)
	}
	return o.Finish != nil && such(o.Finish.Token)
}

// branches returns s and all states that pending calls can have produced from s before o takes
// effect.
func (l *leaseChecker) branches(s leaseState, o *Op) []leaseState {
	all := []leaseState{l.settled(s)}
	for i := 0; i < len(all); i++ {
		for n, p := range l.pending {
			if marked(all[i].over, n) || p.Call > o.Return {
				continue
			}
			if !l.budget.spend() {
				return nil
			}

			for _, next := range l.effects(all[i], n, o) {
				next.over = mark(next.over, n)
				next = l.settled(next)
				isCovered := slices.ContainsFunc(all, func(t leaseState) bool { return t.covers(next) })
				if !isCovered {
					all = append(all, next)
				}
			}
		}
	}
	return all
}

// effects returns the states after the n-th pending call, if it had its effect before o.
func (l *leaseChecker) effects(s leaseState, n int, o *Op) (after []leaseState) {
	p := l.pending[n]
	by := o.Now()
	try := func(job *model.Job, at int64) {
		isTooLate := l.rising && at > by+clockOrder
		if isTooLate || job.Equal(s.job) {
			return // the effect is later than o, or changes nothing
		}
		if next, ok := l.changed(s, job, at); ok {
			after = append(after, next)
		}
	}

	if p.InFlight && p.Class == Answered {
		for _, job := range answeredStep(s.job, p) {
			try(job, p.Now())
		}
		return after
	}

	for i, e := range p.Maybe {
		if e.At == 0 {
			if slot, _ := p.Slot(); !handedOver(s.job, slot) {
				continue
			}
			e.At = max(by, s.now)
		}

		first := s.now - clockOrder
		if l.rising && p.Heartbeat != nil {
			if i+1 < len(p.Maybe) && p.Maybe[i+1].At <= first {
				continue // the next candidate is clamped to the same time
			}
			e.At = max(e.At, first)
		}

		isOutOfOrder := l.rising && (e.At > by+clockOrder || e.At < first)
		if isOutOfOrder || l.laterTwin(s, n, o, e) {
			continue
		}
		if !l.budget.spend() {
			return nil
		}

		for _, job := range atEdge(s.job, e.At, p) {
			if applyEffect(job, p, e) {
				try(job, e.At)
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

// laterTwin reports whether an identical, later heartbeat can also have had the effect e. The
// search then attributes e to the later heartbeat only. No behaviour is lost, because the n-th
// pending call can do anything that its twin could do afterwards.
func (l *leaseChecker) laterTwin(s leaseState, n int, o *Op, e Effect) bool {
	p := l.pending[n]
	for i, twin := range l.pending[n+1:] {
		isIdentical := p.Heartbeat != nil && twin.Heartbeat != nil && *p.Heartbeat == *twin.Heartbeat
		if !isIdentical {
			continue
		}

		isStillPending := twin.Call <= o.Return && !marked(s.over, n+1+i)
		isEarlyEnough := len(twin.Maybe) > 0 && twin.Maybe[0].At <= e.At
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
	for n, p := range l.pending {
		if marked(s.over, n) {
			continue
		}

		slot, _ := p.Slot()
		run := slices.IndexFunc(runs, func(u store.UnfinishedRun) bool { return u.Slot == slot })
		isStale := func(t store.Token) bool {
			isReleased := t == runs[run].Token && !runs[run].Open
			return t < runs[run].Token || isReleased
		}

		isRunOver := run < 0 && granted && slot <= newest // the run has ended, or can never be granted
		hasStaleToken := run >= 0 && p.hasToken(isStale)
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

// applyEffect applies the call to j at e.At and reports whether the result is consistent with e. A
// claim must be granted with e.Token, or refused if e.Token is 0.
func applyEffect(j *model.Job, o *Op, e Effect) bool {
	switch {
	case o.Claim != nil:
		a, err := j.ClaimSeen(e.At, *o.Claim, e.Token)
		won := a.Verdict == store.VerdictWon
		mustWin := e.Token != 0
		return err == nil && won == mustWin && a.Token == e.Token
	case o.Heartbeat != nil:
		return j.Heartbeat(e.At, *o.Heartbeat).Renewed
	default:
		return j.Finish(e.At, *o.Finish).Recorded
	}
}

// atEdge returns the copies of a job to which a pending call is applied.
func atEdge(before *model.Job, now int64, o *Op) []*model.Job {
	if o.Claim == nil {
		return []*model.Job{before.Clone()}
	}
	return allowed.AtEdge(before, now)
}
