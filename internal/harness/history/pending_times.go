package history

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Effect is one way in which a call without an answer may have taken effect.
type Effect struct {
	At    int64       // the store's clock, Unix milliseconds; 0: any time after the run was handed over
	Token store.Token // token that a claim was granted; 0 for a refusal or another kind of call
}

// maxTraceWork limits the product of a job's unanswered calls and all its calls.
const maxTraceWork = 4_000_000

// resolve infers when each unanswered call of a job can have taken effect, from the final read of
// the job's history. It returns ops with each unanswered call replaced by a copy that has
// [Op.Maybe] set, or an error if the history lacks the necessary information. Calls to a claim-only
// store are returned unchanged.
//
// The search decides whether a call took effect. resolve only has to include the true time among
// the candidates or, for a heartbeat, a time that is indistinguishable from it.
func resolve(kind store.Kind, ops []*Op) ([]*Op, error) {
	isUnresolved := func(o *Op) bool { return o.Class == Lost && !o.reads() && o.Maybe == nil }
	unanswered := len(where(ops, isUnresolved))
	switch {
	case kind != store.KindLease || unanswered == 0:
		return ops, nil
	case unanswered*len(ops) > maxTraceWork:
		return nil, fmt.Errorf("%d of %d calls were not answered, which is too many", unanswered, len(ops))
	}

	last, err := lastReading(ops)
	if err != nil {
		return nil, err
	}

	t := traces{ops: ops, attempts: last.Page.Attempts, offset: clockLead(ops) - 1}
	resolved := slices.Clone(ops)
	for i, o := range ops {
		if !isUnresolved(o) {
			continue
		}

		c := *o
		switch {
		case o.Claim != nil:
			c.Maybe = t.claim(o)
		case o.Heartbeat != nil:
			c.Maybe = t.heartbeat(o)
		default:
			c.Maybe = t.finish(o)
		}
		resolved[i] = &c
	}
	return resolved, nil
}

// lastReading returns the read of the job's complete history that started after all other answered
// calls had returned.
func lastReading(ops []*Op) (*Op, error) {
	var last *Op
	for _, o := range ops {
		if o.History == nil || o.Class != Answered {
			continue
		}

		isComplete := o.History.Page == "" && o.Page.Next == ""
		isLatest := last == nil || o.Call > last.Call
		if isComplete && isLatest {
			last = o
		}
	}
	if last == nil {
		return nil, errors.New("a call was not answered, and the job's whole history was never read, so it is unknown whether the call took effect")
	}

	for _, o := range ops {
		if o != last && o.Class == Answered && o.Return > last.Call {
			return nil, fmt.Errorf("a call was not answered, and the job's history was not read after all other calls: %v returned later", o)
		}
	}
	if len(slotsOf(where(ops, isClaim))) > minHistorySize(ops) {
		return nil, errors.New("a call was not answered, and what it did may have been trimmed from the job's history")
	}
	return last, nil
}

// traces holds the evidence from which the effects of a job's unanswered calls are inferred.
type traces struct {
	ops      []*Op
	attempts []store.Attempt
	offset   int64 // lower bound of the store's clock minus the history's, in milliseconds
}

// clockSlack is the allowed drift between the store's clock and the local clock during a history,
// in milliseconds. A larger value only makes the check more lenient.
const clockSlack = 20

// earliest returns the first store time at which the call can have taken effect.
func (t *traces) earliest(o *Op) int64 { return t.offset + o.Call.Milliseconds() - clockSlack }

// claim returns the possible effects of an unanswered claim. A grant is in the history with its
// start time. A refusal that closed the run is visible as the end time of the last attempt. If that
// attempt was handed over, the refusal leaves no timestamp and can have happened at any time.
func (t *traces) claim(o *Op) []Effect {
	effects := []Effect{}
	granted := map[int]bool{}
	for _, a := range t.attempts {
		if a.Slot == o.Claim.Slot {
			granted[a.Attempt] = true
		}
	}

	for _, a := range t.attempts {
		if a.Slot != o.Claim.Slot {
			continue
		}
		if a.Instance == o.Claim.Instance && a.Attempt == o.Claim.After+1 {
			effects = append(effects, Effect{At: a.StartedAt, Token: a.Token})
		}

		switch {
		case granted[a.Attempt+1]: // the next attempt ended this one
		case a.HandedOver:
			effects = append(effects, Effect{})
		case a.Status == store.StatusInterrupted:
			effects = append(effects, Effect{At: a.EndedAt, Token: 0})
		}
	}
	return t.possible(o, effects)
}

// finish returns the possible effects of an unanswered finish: the end time of the attempt with its
// token.
func (t *traces) finish(o *Op) []Effect {
	effects := []Effect{}
	for _, a := range t.attempts {
		if a.Token == o.Finish.Token && a.EndedAt != 0 {
			effects = append(effects, Effect{At: a.EndedAt, Token: 0})
		}
	}
	return t.possible(o, effects)
}

// heartbeat returns the possible effects of an unanswered heartbeat, which is visible only through
// the end of its lease. The candidates are, for each claim, the renewal time that keeps the lease
// just alive at that claim, and the renewal times implied by the lease ends that other callers saw.
// The true time may be later than a candidate, so the search moves a candidate that is too early to
// the first possible time.
func (t *traces) heartbeat(o *Op) []Effect {
	i := slices.IndexFunc(t.attempts, func(a store.Attempt) bool { return a.Token == o.Heartbeat.Token })
	if i < 0 {
		return []Effect{}
	}
	attempt := t.attempts[i]
	lease := o.Heartbeat.Lease.Milliseconds()

	effects := []Effect{{At: t.earliest(o)}}

	// addRenewal adds the renewal that explains why, at now, the lease lasted until end.
	addRenewal := func(now, end int64) { // an attempt that has ended has no lease to observe
		if attempt.EndedAt == 0 || now <= attempt.EndedAt+clockOrder {
			effects = append(effects, Effect{At: end - lease, Token: 0})
		}
	}

	// addShownRenewal adds the renewal for a response that names the attempt. Its Now can be long after
	// the attempt's end, if the finish was slow to commit.
	addShownRenewal := func(end int64) { effects = append(effects, Effect{At: end - lease, Token: 0}) }

	for _, a := range t.attempts { // also covers unanswered claims
		addRenewal(a.StartedAt, a.StartedAt+1)
		addRenewal(a.EndedAt, a.EndedAt+1)
	}

	for _, other := range t.ops {
		now := other.Now()
		switch {
		case now == 0:
		case other.Claim != nil:
			addRenewal(now, now+1)
			end := now + other.Claimed.Left.Milliseconds()
			if other.showsLease(attempt) {
				addShownRenewal(end)
			} else if other.Claim.Slot == attempt.Slot || other.Claimed.Slot == attempt.Slot {
				addRenewal(now, end)
			}
		case other.Unfinished != nil:
			for _, u := range other.Listed.Runs {
				if u.Token == attempt.Token {
					addShownRenewal(now + u.Left.Milliseconds())
				}
			}
		}
	}

	if attempt.EndedAt != 0 {
		effects = slices.DeleteFunc(effects, func(e Effect) bool { return e.At > attempt.EndedAt })
	}
	return t.possible(o, effects)
}

// showsLease reports whether the response to a claim names a as the holder of a lease.
func (o *Op) showsLease(a store.Attempt) bool {
	switch o.Claimed.Verdict {
	case store.VerdictWon, store.VerdictRunning:
		return o.Claim.Slot == a.Slot && o.Claimed.Attempt == a.Attempt
	case store.VerdictOverlap:
		return o.Claimed.Slot == a.Slot && o.Claimed.Holder == a.Instance
	}
	return false
}

// possible sorts the effects, and drops duplicates and those that precede the call.
func (t *traces) possible(o *Op, effects []Effect) []Effect {
	first := t.earliest(o)
	effects = slices.DeleteFunc(effects, func(e Effect) bool { return e.At != 0 && e.At < first })
	slices.SortFunc(effects, func(a, b Effect) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Token, b.Token)) })
	return slices.Compact(effects)
}
