package history

import (
	"math"
	"slices"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

func isPending(o *Op) bool { return o.Class == Lost || o.InFlight }

// latest is the store's clock after which a pending call can have had no effect.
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

// isOf reports whether the call renews or ends an attempt with such a token.
func (o *Op) isOf(such func(store.Token) bool) bool {
	return o.Heartbeat != nil && such(o.Heartbeat.Token) || o.Finish != nil && such(o.Finish.Token)
}

// branches returns the states that pending calls can have made of s when o has its
// turn.
func (l *leaseJudge) branches(s leaseState, o *Op) []leaseState {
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
				if !slices.ContainsFunc(all, func(t leaseState) bool { return t.covers(next) }) {
					all = append(all, next)
				}
			}
		}
	}
	return all
}

// effects returns the states after the n-th pending call, if it had its effect before o.
func (l *leaseJudge) effects(s leaseState, n int, o *Op) (after []leaseState) {
	p, by := l.pending[n], o.Now()
	try := func(job *model.Job, at int64) {
		if l.rising && at > by+clockOrder || job.Equal(s.job) {
			return // not yet, or the same as no effect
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
				continue // that one is the same
			}
			e.At = max(e.At, first)
		}
		if l.rising && (e.At > by+clockOrder || e.At < first) || l.laterTwin(s, n, o, e) {
			continue
		}
		if !l.budget.spend() {
			return nil
		}
		for _, job := range atEdge(s.job, e.At, p) {
			if done(job, p, e) {
				try(job, e.At)
			}
		}
	}
	return after
}

// handedOver reports whether a run waits for somebody to take it over, or to close it.
func handedOver(j *model.Job, slot int64) bool {
	return slices.ContainsFunc(unfinished(j), func(u store.UnfinishedRun) bool { return u.Slot == slot && !u.Open })
}

// unfinished returns the job's unfinished runs, at a time when no lease is left to be cut.
func unfinished(j *model.Job) []store.UnfinishedRun { return j.Unfinished(math.MaxInt64 / 2) }

// laterTwin reports whether the same renewal was sent again later, and can have had this
// effect, too. Then it is taken to have been that one: whatever it could do later, the
// n-th pending call can do.
func (l *leaseJudge) laterTwin(s leaseState, n int, o *Op, e Effect) bool {
	p := l.pending[n]
	for i, twin := range l.pending[n+1:] {
		if p.Heartbeat != nil && twin.Heartbeat != nil && *p.Heartbeat == *twin.Heartbeat && twin.Call <= o.Return &&
			!marked(s.over, n+1+i) && len(twin.Maybe) > 0 && twin.Maybe[0].At <= e.At {
			return true
		}
	}
	return false
}

// settled marks the pending calls that can't have an effect any more: states that
// differ by whether they had one, and by nothing else, are then the same.
func (l *leaseJudge) settled(s leaseState) leaseState {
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
		switch {
		case run < 0 && granted && slot <= newest, // the run ended, or never will be one
			run >= 0 && p.isOf(func(t store.Token) bool {
				return t < runs[run].Token || t == runs[run].Token && !runs[run].Open
			}),
			l.last[n] < s.now-clockOrder:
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

// done makes the call at the time of its effect, and reports whether that can have
// been the effect: a claim that was granted left a token, another one did not.
func done(j *model.Job, o *Op, e Effect) bool {
	switch {
	case o.Claim != nil:
		a, err := j.ClaimSeen(e.At, *o.Claim, e.Token)
		return err == nil && (a.Verdict == store.VerdictWon) == (e.Token != 0) && a.Token == e.Token
	case o.Heartbeat != nil:
		return j.Heartbeat(e.At, *o.Heartbeat).Renewed
	default:
		return j.Finish(e.At, *o.Finish).Recorded
	}
}
