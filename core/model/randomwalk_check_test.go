package model

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// check validates the job's state after each step.
func (s *randomWalk) check(before *Job, was []store.UnfinishedRun) {
	is := s.job.Unfinished(s.now)
	newest, _ := s.job.Newest()
	for _, r := range was {
		g := s.byToken(r.Token)
		over := g != nil && (g.recorded != 0 && g.recorded != store.OutcomeReleased)
		if findRun(is, r.Slot) == nil && !over && r.Left > 0 {
			s.fail("a run with a live lease is no longer listed as unfinished")
		}
		if findRun(is, r.Slot) == nil && !over && s.job.Equal(before) {
			s.fail("an unfinished run disappeared")
		}
	}

	for i, r := range is {
		if r.Left > maxLease {
			s.fail("impossible remaining lease time %v", r.Left)
		}
		if !s.isNewest(r.Newest, newest) || r.Counted != s.counted(s.ofSlot(r.Slot)) {
			s.fail("Unfinished does not match the grant: %+v", r)
		}

		g := s.byToken(r.Token)
		latestEnd := s.now + rules.MS(maxLease)
		if g != nil && g.recorded == store.OutcomeReleased {
			latestEnd = g.ended
		}
		wantByHand := g != nil && g.byHand
		if r.End > latestEnd || r.ByHand != wantByHand {
			s.fail("Unfinished reports a wrong lease or ByHand: %+v", r)
		}

		for _, other := range is[:i] {
			bothLive := r.Left > 0 && other.Left > 0
			if bothLive && (s.usesOverlapSkip(&r) || s.usesOverlapSkip(&other)) {
				s.fail("two leases are live although one has OverlapSkip")
			}
		}
	}

	s.checkHistory(before, is)
	s.checkState(newest, is)
	if s.job.Equal(before) != (s.job.Key() == before.Key()) {
		s.fail("Equal and Key do not agree")
	}
}

// checkState validates the result of Job.State.
func (s *randomWalk) checkState(newest int64, is []store.UnfinishedRun) {
	state := s.job.State(s.now)
	if state.Pause.Stands(s.now) != (s.now < s.pausedUntil) {
		s.fail("the pause is until %d, and recalled as %+v", s.pausedUntil, state.Pause)
	}
	if !state.Granted {
		return
	}

	g := s.byToken(state.Last.Token)
	switch {
	case !s.isNewest(state.Newest, newest) || state.Unfinished != (len(is) > 0):
		s.fail("State does not match the grants: %+v", state)
	case state.Last == (store.Attempt{}):
		if !s.outOfOrder() {
			s.fail("the newest run has no record")
		}
	case g == nil || g.req.Slot != state.Newest:
		s.fail("State reports a wrong last attempt: %+v", state)
	case g.req.Schedule != state.Schedule || g.req.Overlap != state.Overlap || state.HistorySize != s.history:
		s.fail("State reports other settings than the last claim: %+v", state)
	}
}

func (s *randomWalk) checkHistory(before *Job, is []store.UnfinishedRun) {
	all := s.read(s.job, store.MaxHistory)
	if !slices.Equal(all, s.read(s.job, 2)) {
		s.fail("the paged history differs from the history read in one call")
	}

	oldest := int64(0)
	if len(all) > 0 {
		oldest = all[len(all)-1].Slot
	}
	slots := map[int64]bool{}
	for _, a := range all {
		slots[a.Slot] = true
	}

	for _, a := range s.read(before, store.MaxHistory) {
		kept := slices.ContainsFunc(all, func(b store.Attempt) bool { return a.Token == b.Token })
		switch {
		case kept:
		case slots[a.Slot]:
			s.fail("history lost an attempt of a run that it still has")
		case a.Slot > oldest && findRun(is, oldest) == nil && !s.outOfOrder():
			s.fail("history lost slot %d, and still has %d", a.Slot, oldest)
		case len(slots) < s.history:
			s.fail("history lost slot %d, and has %d runs of %d", a.Slot, len(slots), s.history)
		}
	}

	ended := map[int64]bool{}
	for i, a := range all {
		if i > 0 {
			if p := all[i-1]; p.Slot < a.Slot || (p.Slot == a.Slot && p.Attempt <= a.Attempt) {
				s.fail("history is not newest first")
			}
		}

		u := findRun(is, a.Slot)
		if u == nil {
			ended[a.Slot] = true
		}
		if running := u != nil && u.Open && u.Attempt == a.Attempt; running != (a.Status == store.StatusRunning) {
			s.fail("history has the wrong status %v for slot %d, attempt %d", a.Status, a.Slot, a.Attempt)
		}
		if g := s.byToken(a.Token); g == nil || !g.matchesRecord(a) {
			s.fail("a history record does not match its grant: %+v", a)
		}
	}

	if len(ended) > s.history {
		s.fail("history holds %d ended runs, not %d", len(ended), s.history)
	}
	for _, u := range is {
		if !slices.ContainsFunc(all, func(a store.Attempt) bool { return a.Slot == u.Slot && a.Attempt == u.Attempt }) {
			s.fail("history lacks an unfinished run")
		}
	}
}

// matchesRecord reports whether a history record agrees with what the holder knows.
func (g *grant) matchesRecord(a store.Attempt) bool {
	sameStart := g.attempt == a.Attempt && g.req.Instance == a.Instance && g.at == a.StartedAt
	sameStatus := g.recorded == 0 || g.recorded.Status() == a.Status
	sameFlags := a.HandedOver == (g.recorded == store.OutcomeReleased) && a.ByHand == g.byHand
	return sameStart && sameStatus && sameFlags
}

// read returns the whole history, reading it in pages of limit attempts.
func (s *randomWalk) read(j *Job, limit int) (all []store.Attempt) {
	req := store.HistoryRequest{Job: "j", Limit: limit}
	for len(all) < 1000 {
		page, err := j.History(s.now, req)
		if err != nil {
			s.fail("history: %v", err)
		}
		all = append(all, page.Attempts...)
		req.Page = page.Next
		if req.Page == "" {
			return all
		}
	}
	s.fail("paging through the history does not terminate")
	return nil
}

func (s *randomWalk) ofSlot(slot int64) (mine []grant) {
	for _, g := range s.grants {
		if g.req.Slot == slot {
			mine = append(mine, g)
		}
	}
	return mine
}

func (s *randomWalk) counted(grants []grant) int {
	n := 0
	for _, g := range grants {
		if g.recorded != store.OutcomeReleased {
			n++
		}
	}
	return n
}

func (s *randomWalk) byToken(t store.Token) *grant {
	for i := range s.grants {
		if s.grants[i].token == t {
			return &s.grants[i]
		}
	}
	return nil
}

func (s *randomWalk) usesOverlapSkip(r *store.UnfinishedRun) bool {
	g := s.byToken(r.Token)
	return g != nil && g.req.Overlap == store.OverlapSkip
}

func (s *randomWalk) remembered(g *grant) bool {
	return slices.ContainsFunc(s.read(s.job, store.MaxHistory), func(a store.Attempt) bool { return a.Token == g.token })
}

func findRun(runs []store.UnfinishedRun, slot int64) *store.UnfinishedRun {
	i := slices.IndexFunc(runs, func(r store.UnfinishedRun) bool { return r.Slot == slot })
	if i < 0 {
		return nil
	}
	return &runs[i]
}

func isOpen(runs []store.UnfinishedRun, g *grant) bool {
	r := findRun(runs, g.req.Slot)
	return r != nil && r.Open && r.Token == g.token && r.Attempt == g.attempt
}
