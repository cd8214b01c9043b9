package history

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// claimOnlyRules checks one run of a claim-only store. The rules are those of model.ClaimOnly,
// except for what the protocol leaves open: a finish of a run that has already ended may get any
// answer and may change the run's status. The history must fit within the store's memory window.
var claimOnlyRules = rules[taken]{
	step:   takenStep,
	covers: func(a, b taken) bool { return a == b },
	hash:   func(t taken) uint64 { return uint64(t.id[0])<<8 | uint64(t.status) },
}

// taken is the state of a run in a claim-only store. The zero value means that the run was never
// granted.
type taken struct {
	status   store.Status // 0: not taken
	id       store.ClaimID
	instance string
	token    store.Token // if bound
	bound    bool        // token is known; false if the grant's answer was lost
}

// onRun is the part of a history read that concerns one run.
type onRun struct {
	attempt *store.Attempt // the run's entry in the answer, or nil
	proven  bool           // the answer is complete, so a missing entry means that the run does not exist
}

// takenStep returns the states that the run can have after the call o, or nil if the rules do not
// allow o's answer in the state t. claimTaken, finishTaken and readTaken do so for one kind of call.
func takenStep(t taken, o *Op) []taken {
	switch {
	case o.Claim != nil && o.Class == Lost:
		if t.status == 0 {
			return []taken{t, grantTo(o.Claim)}
		}
		return []taken{t}
	case o.Claim != nil:
		return claimTaken(t, o.Claim, o.Claimed)
	case o.Finish != nil:
		return finishTaken(t, o)
	case o.History != nil:
		return readTaken(t, o)
	}
	return nil // claim-only stores do not support this call
}

func grantTo(q *store.ClaimRequest) taken {
	return taken{status: store.StatusRunning, id: q.ID, instance: q.Instance}
}

func claimTaken(t taken, q *store.ClaimRequest, a store.ClaimAnswer) []taken {
	isHolder := t.status == store.StatusRunning && t.id == q.ID
	switch a.Verdict {
	case store.VerdictWon:
		if t.status == 0 {
			t = grantTo(q)
			isHolder = true
		}
		if isHolder && a.Attempt == 1 {
			return t.bind(a.Token)
		}
	case store.VerdictFinished:
		matchesRun := t.status != 0 && (a.Status == 0 || a.Status == t.status)
		takesOverUnknownRun := t.status == 0 && q.After > 0
		if !isHolder && (matchesRun || takesOverUnknownRun) {
			return []taken{t}
		}
	case store.VerdictSuperseded: // allowed for a store that can only grant slots in order
		if !isHolder {
			return []taken{t}
		}
	case store.VerdictLate:
		lateBy := a.Now - q.Slot
		exceedsBound := lateBy+tolerance > (q.MaxLate + store.LateTolerance).Milliseconds()
		if t.status == 0 && near(lateBy, a.By.Milliseconds()) && exceedsBound {
			return []taken{t}
		}
	case store.VerdictEarly:
		earlyBy := q.Slot - a.Now
		exceedsBound := earlyBy+tolerance > q.MaxEarly.Milliseconds()
		if t.status == 0 && near(earlyBy, a.By.Milliseconds()) && exceedsBound {
			return []taken{t}
		}
	}
	return nil
}

// bind returns the state with its token set, or nil if the state already has a different token.
func (t taken) bind(token store.Token) []taken {
	if t.bound && t.token != token {
		return nil
	}
	t.token = token
	t.bound = true
	return []taken{t}
}

func finishTaken(t taken, o *Op) []taken {
	q := o.Finish
	matchesToken := q.Token != 0 && (!t.bound || q.Token == t.token)
	matchesID := q.Token == 0 && t.id == q.ID
	isCertainMatch := q.Token == 0 || t.bound // an unbound state matches any token
	mayRecord := t.status != 0 && (matchesToken || matchesID)
	mustRecord := mayRecord && isCertainMatch && t.status == store.StatusRunning

	ended := t
	ended.status = q.Outcome.Status()
	if q.Token != 0 && mayRecord {
		ended.token = q.Token
		ended.bound = true
	}

	switch {
	case o.Class == Lost && mayRecord:
		return []taken{t, ended}
	case o.Class == Lost:
		return []taken{t}
	case o.Finished.Recorded && !mayRecord, !o.Finished.Recorded && mustRecord:
		return nil
	case !o.Finished.Recorded:
		return []taken{t}
	case t.status == store.StatusRunning:
		return []taken{ended}
	}
	return []taken{t, ended} // a second finish may or may not change the status
}

func readTaken(t taken, o *Op) []taken {
	a := o.run.attempt
	switch {
	case a == nil && o.run.proven && t.status != 0:
		return nil
	case a == nil:
		return []taken{t}
	case a.Status != t.status || a.Instance != t.instance || a.Attempt != 1:
		return nil
	}
	return t.bind(a.Token)
}

// byRun splits a job's calls into those about each of its runs.
func byRun(ops []*Op) [][]*Op {
	slots := slotsOf(ops)
	historySize := minHistorySize(ops)

	parts := make([][]*Op, len(slots))
	for _, o := range ops {
		if slot, hasSlot := o.Slot(); hasSlot {
			part, _ := slices.BinarySearch(slots, slot)
			parts[part] = append(parts[part], o)
		}

		// The first page of a history read concerns every run, so each part gets a copy.
		if o.History == nil || o.Class != Answered || o.History.Page != "" {
			continue
		}
		for part, slot := range slots {
			read := *o
			read.run = onRun{proven: o.Page.Next == "" && len(slots) <= historySize}
			isOfSlot := func(a store.Attempt) bool { return a.Slot == slot }
			if i := slices.IndexFunc(o.Page.Attempts, isOfSlot); i >= 0 {
				read.run.attempt = &o.Page.Attempts[i]
			}
			parts[part] = append(parts[part], &read)
		}
	}
	return parts
}
