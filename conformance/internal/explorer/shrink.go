package explorer

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Shrinking ends at the first of these limits. Each replay leaves its jobs in the store.
const (
	maxShrinkDuration = 20 * time.Second
	maxReplays        = 400
)

// confirmations is how often a replay must pass before a conclusion is drawn from it, because the
// result can depend on when leases expire.
const confirmations = 3

// shrinker searches for a short sequence that breaks the same rule as the original one.
type shrinker struct {
	original, best *violation
	deadline       time.Time
	replays        int
}

// explain shrinks and reports a violation. It reports every improvement immediately, because an
// error of the store during a replay ends the check.
func (e *explorer) explain(v *violation) {
	e.r.Attach("calls.txt", []byte(formatCalls(v.calls)))
	v.report(v)

	s := &shrinker{original: v, best: v, deadline: time.Now().Add(maxShrinkDuration)}
	episode := v.actions[v.episodeStart:]
	earlierRecords := slices.DeleteFunc(slices.Clone(v.actions[:v.episodeStart]), func(a action) bool {
		return !isA[store.PutControlRequest](a)
	})

	// Replay ever more of the sequence. The first replay that fails becomes s.best.
	allPass := s.passes(episode) && s.passes(append(earlierRecords, episode...)) && s.passes(v.actions)
	if allPass || s.best == v {
		return
	}

	s.removeReads()
	isInOtherNamespace := func(a action) bool { return a.in.namespace != s.best.namespace && !isA[time.Duration](a) }
	crossesNamespaces := s.needs(isInOtherNamespace) // early, because a slow store uses up the time
	s.removeActions()
	for s.replaceCallByWait() {
		s.removeActions()
	}

	// The actions that the failure needs may show that another rule is the cause.
	switch {
	case crossesNamespaces && slices.ContainsFunc(s.best.actions, isInOtherNamespace):
		s.best.rule = "R-NAME-2"
	case !isA[store.PruneRequest](s.best.actions[len(s.best.actions)-1]) && s.needs(isA[store.PruneRequest]):
		// The failing call only revealed what a prune had done.
		s.best.rule = cmp.Or(s.best.pruneRules[s.best.subject], "R-PRUNE-5")
	}

	s.best.report(v)
	e.r.Attach("shrunk.txt", []byte(formatCalls(s.best.calls)))
}

func isA[Request any](a action) bool {
	_, ok := a.request.(Request)
	return ok
}

func (s *shrinker) exhausted() bool { return s.replays >= maxReplays || time.Now().After(s.deadline) }

// removeReads tries to remove all reads before the failing call, because listings are slow to replay.
func (s *shrinker) removeReads() {
	last := len(s.best.actions) - 1
	writes := slices.DeleteFunc(slices.Clone(s.best.actions[:last]), func(a action) bool {
		return isA[store.JobsRequest](a) || isA[store.HistoryRequest](a) || isA[store.GetControlRequest](a)
	})
	s.fails(append(writes, s.best.actions[last]))
}

// replaceCallByWait looks for a call that is needed only because a lease expires during it, and
// reports whether it replaced one.
func (s *shrinker) replaceCallByWait() bool {
	for i := len(s.best.actions) - 2; i > 0; i-- {
		actions := slices.Clone(s.best.actions)
		actions[i].request = maxShortLease
		if !isA[time.Duration](s.best.actions[i]) && s.fails(actions) {
			return true
		}
	}
	return false
}

// removeActions removes ever smaller groups of actions, until no single action can be removed.
func (s *shrinker) removeActions() {
	for size := max(1, len(s.best.actions)/2); !s.exhausted(); size = (size + 1) / 2 {
		before := len(s.best.actions)
		for end := before - 1; end > 0; end = min(end-size, len(s.best.actions)-1) {
			rest := slices.Delete(slices.Clone(s.best.actions), max(0, end-size), end)
			s.fails(rest) // a failure shortens s.best
		}
		if size == 1 && len(s.best.actions) == before {
			return
		}
	}
}

// needs reports whether the failure disappears without the selected actions.
func (s *shrinker) needs(selected func(action) bool) bool {
	if !slices.ContainsFunc(s.best.actions, selected) {
		return false
	}

	rest := slices.DeleteFunc(slices.Clone(s.best.actions), selected)
	return s.passes(rest)
}

// passes reports whether several complete replays of the actions do not break the rule.
func (s *shrinker) passes(actions []action) bool {
	for range confirmations {
		if s.fails(actions) {
			return false
		}
	}
	return !s.exhausted()
}

// fails replays the actions. If they break the original rule, the replay becomes the best sequence.
func (s *shrinker) fails(actions []action) bool {
	s.replays++
	p := newReplay(s.original.sequence, s.replays)
	v := catch(func() {
		for i := 0; i < len(actions) && !s.exhausted(); i++ {
			p.send(actions[i])
		}
	})
	if v == nil || v.rule != s.original.rule {
		return false
	}

	s.best = v
	v.report(s.original)
	return true
}
