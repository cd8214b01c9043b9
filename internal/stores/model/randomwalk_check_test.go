package model

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// check validates the job's state after each step of a [randomWalk], given a copy of the job and its
// unfinished runs from before the step.
func (w *randomWalk) check(before *Job, unfinishedBefore []store.UnfinishedRun) {
	unfinished := w.job.Unfinished(w.now)
	newest, _ := w.job.Newest()
	for _, r := range unfinishedBefore {
		g := w.byToken(r.Token)
		hasEnded := g != nil && (g.recorded != 0 && g.recorded != store.OutcomeReleased)
		if findRun(unfinished, r.Slot) == nil && !hasEnded && r.Left > 0 {
			w.fail("a run with a live lease is no longer listed as unfinished")
		}
		if findRun(unfinished, r.Slot) == nil && !hasEnded && w.job.Equal(before) {
			w.fail("an unfinished run disappeared")
		}
	}

	for i, r := range unfinished {
		if r.Left > maxLease {
			w.fail("impossible remaining lease time %v", r.Left)
		}
		if !w.isNewest(r.Newest, newest) || r.Counted != w.counted(w.ofSlot(r.Slot)) {
			w.fail("Unfinished does not match the grant: %+v", r)
		}

		g := w.byToken(r.Token)
		latestEnd := w.now + rules.MS(maxLease)
		if g != nil && g.recorded == store.OutcomeReleased {
			latestEnd = g.ended
		}
		wantByHand := g != nil && g.byHand
		if r.End > latestEnd || r.ByHand != wantByHand {
			w.fail("Unfinished reports a wrong lease or ByHand: %+v", r)
		}

		for _, other := range unfinished[:i] {
			bothLive := r.Left > 0 && other.Left > 0
			if bothLive && (w.usesOverlapSkip(&r) || w.usesOverlapSkip(&other)) {
				w.fail("two leases are live although one has OverlapSkip")
			}
		}
	}

	w.checkHistory(before, unfinished)
	w.checkState(newest, unfinished)
	if w.job.Equal(before) != (w.job.Key() == before.Key()) {
		w.fail("Equal and Key do not agree")
	}
}

// checkState validates the result of Job.State.
func (w *randomWalk) checkState(newest int64, unfinished []store.UnfinishedRun) {
	state := w.job.State(w.now)
	if state.Pause.Stands(w.now) != (w.now < w.pausedUntil) {
		w.fail("the pause is until %d, and recalled as %+v", w.pausedUntil, state.Pause)
	}
	if !state.Granted {
		return
	}

	g := w.byToken(state.Last.Token)
	switch {
	case !w.isNewest(state.Newest, newest) || state.Unfinished != (len(unfinished) > 0):
		w.fail("State does not match the grants: %+v", state)
	case state.Last == (store.Attempt{}):
		if !w.outOfOrder() {
			w.fail("the newest run has no record")
		}
	case g == nil || g.req.Slot != state.Newest:
		w.fail("State reports a wrong last attempt: %+v", state)
	case g.req.Schedule != state.Schedule || g.req.Overlap != state.Overlap || state.HistorySize != w.history:
		w.fail("State reports other settings than the last claim: %+v", state)
	}
}

func (w *randomWalk) checkHistory(before *Job, unfinished []store.UnfinishedRun) {
	all := w.read(w.job, store.MaxHistory)
	if !slices.Equal(all, w.read(w.job, 2)) {
		w.fail("the paged history differs from the history read in one call")
	}

	oldest := int64(0)
	if len(all) > 0 {
		oldest = all[len(all)-1].Slot
	}
	slots := map[int64]bool{}
	for _, a := range all {
		slots[a.Slot] = true
	}

	// Only the trimming of whole runs, oldest first, may remove an attempt.
	for _, a := range w.read(before, store.MaxHistory) {
		kept := slices.ContainsFunc(all, func(b store.Attempt) bool { return a.Token == b.Token })
		switch {
		case kept:
		case slots[a.Slot]:
			w.fail("history lost an attempt of a run that it still has")
		case a.Slot > oldest && findRun(unfinished, oldest) == nil && !w.outOfOrder():
			w.fail("history lost slot %d, and still has %d", a.Slot, oldest)
		case len(slots) < w.history:
			w.fail("history lost slot %d, and has %d runs of %d", a.Slot, len(slots), w.history)
		}
	}

	// Each entry must be in order, and match its grant.
	ended := map[int64]bool{}
	for i, a := range all {
		if i > 0 {
			if p := all[i-1]; p.Slot < a.Slot || (p.Slot == a.Slot && p.Attempt <= a.Attempt) {
				w.fail("history is not newest first")
			}
		}

		u := findRun(unfinished, a.Slot)
		if u == nil {
			ended[a.Slot] = true
		}
		if running := u != nil && u.Open && u.Attempt == a.Attempt; running != (a.Status == store.StatusRunning) {
			w.fail("history has the wrong status %v for slot %d, attempt %d", a.Status, a.Slot, a.Attempt)
		}
		if g := w.byToken(a.Token); g == nil || !g.matchesRecord(a) {
			w.fail("a history record does not match its grant: %+v", a)
		}
	}

	if len(ended) > w.history {
		w.fail("history holds %d ended runs, not %d", len(ended), w.history)
	}
	for _, u := range unfinished {
		if !slices.ContainsFunc(all, func(a store.Attempt) bool { return a.Slot == u.Slot && a.Attempt == u.Attempt }) {
			w.fail("history lacks an unfinished run")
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
func (w *randomWalk) read(j *Job, limit int) (all []store.Attempt) {
	req := store.HistoryRequest{Job: "j", Limit: limit}
	for len(all) < 1000 {
		page, err := j.History(w.now, req)
		if err != nil {
			w.fail("history: %v", err)
		}
		all = append(all, page.Attempts...)
		req.Page = page.Next
		if req.Page == "" {
			return all
		}
	}
	w.fail("paging through the history does not terminate")
	return nil
}

func (w *randomWalk) ofSlot(slot int64) (grants []grant) {
	for _, g := range w.grants {
		if g.req.Slot == slot {
			grants = append(grants, g)
		}
	}
	return grants
}

func (w *randomWalk) counted(grants []grant) int {
	n := 0
	for _, g := range grants {
		if g.recorded != store.OutcomeReleased {
			n++
		}
	}
	return n
}

func (w *randomWalk) byToken(t store.Token) *grant {
	for i := range w.grants {
		if w.grants[i].token == t {
			return &w.grants[i]
		}
	}
	return nil
}

func (w *randomWalk) usesOverlapSkip(r *store.UnfinishedRun) bool {
	g := w.byToken(r.Token)
	return g != nil && g.req.Overlap == store.OverlapSkip
}

func (w *randomWalk) remembered(g *grant) bool {
	return slices.ContainsFunc(w.read(w.job, store.MaxHistory), func(a store.Attempt) bool { return a.Token == g.token })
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
