package core

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// finish is the end of an attempt, whose outcome the store must record.
type finish struct {
	outcome       store.Outcome
	result        error // what the handler returned, or why it never started
	took          time.Duration
	sending       bool // a finish is in flight, or the question what became of it
	finishSent    instant
	finishUnknown bool  // an earlier one may have been recorded
	finishAt      int64 // monotonic: the next try
	finishUntil   int64 // monotonic: then it is given up
	finishTries   int
	finishErr     error // of the last try
}

// handlerReturned: the handler of a run is back, with nil, an error, or a
// [PanicError].
func (m *machine) handlerReturned(now instant, a *attempt, err error) {
	if _, runs := m.handlers[a]; !runs {
		return
	}
	// Before anything else: what is noticed only now did not make it return.
	delete(m.handlers, a)
	m.observe(now)
	if a.phase != running {
		return // the run ended without it
	}
	a.took = now.since(a.started)
	if a.lost {
		m.end(a)
		return
	}
	outcome, err := m.judge(a, err)
	m.sendFinish(now, a, outcome, err)
}

// judge says how a handler's return ends the run. It goes by the cause with
// which the handler was cancelled, not by the error: a library's error seldom
// wraps the cause.
func (m *machine) judge(a *attempt, err error) (store.Outcome, error) {
	_, panicked := err.(*PanicError)
	returned, _ := err.(*handlerError)
	switch {
	case panicked:
		return store.OutcomeFailed, err
	case errors.Is(a.cause, ErrTimeout):
		if err == nil || returned != nil && returned.timedOut {
			return store.OutcomeFailed, fmt.Errorf("%w after %s", ErrTimeout, store.FormatDuration(a.job.spec.Timeout))
		}
		return store.OutcomeFailed, fmt.Errorf("%w after %s: %w", ErrTimeout, store.FormatDuration(a.job.spec.Timeout), err)
	case err == nil:
		return store.OutcomeSuccess, nil
	case a.cause != nil && a.job.spec.Timing.MaxAttempts == 1: // it has begun, and may do so once
		return store.OutcomeInterrupted, err
	case a.cause != nil: // stopped, or unconfirmed: it was not the handler's fault
		return m.handOver(), err
	default:
		return store.OutcomeFailed, err
	}
}

// handOver is the outcome of a run that is to go on elsewhere. A claim-only
// backend can't: the run is lost.
func (m *machine) handOver() store.Outcome {
	if m.leases() {
		return store.OutcomeReleased
	}
	return store.OutcomeInterrupted
}

// giveBack returns a grant whose handler never started.
func (m *machine) giveBack(now instant, a *attempt, why error) {
	m.sendFinish(now, a, m.handOver(), why)
}

func (m *machine) sendFinish(now instant, a *attempt, outcome store.Outcome, result error) {
	m.enter(a, finishing)
	a.outcome, a.result = outcome, result
	a.stuckAt, a.timeoutAt = 0, 0
	a.finishUntil = now.mono + int64(a.job.spec.Timing.StopTimeout)
	if m.stopping && a.quiet { // it was not waited for any more, and must not hold the stop up anew
		a.finishUntil = now.mono
	}
	m.askFinish(now, a)
	a.look(m, now)
}

func (m *machine) askFinish(now instant, a *attempt) {
	a.sending, a.finishSent = true, now
	m.emit(action{kind: doFinish, attempt: a, timeout: callTimeout(a.job)})
}

// finishRequest is what a doFinish action sends.
func (m *machine) finishRequest(a *attempt) store.FinishRequest {
	req := store.FinishRequest{Job: a.job.spec.Name, Slot: a.slot, Token: a.token, Outcome: a.outcome, ID: a.id}
	if a.result != nil {
		req.Error = store.CutError(a.result.Error())
	}
	return req
}

// finishDue repeats a finish, or gives it up; it reports whether the run ended.
func (m *machine) finishDue(now instant, a *attempt) bool {
	switch {
	case a.sending || now.mono < a.finishAt:
	case now.mono >= a.finishUntil:
		m.unrecorded(now, a)
		return true
	default:
		m.askFinish(now, a)
	}
	return false
}

func (a *attempt) finishDueAt() int64 {
	if a.sending {
		return never
	}
	return min(a.finishAt, a.finishUntil)
}

// finishAnswered takes the store's answer to a doFinish.
func (m *machine) finishAnswered(now instant, a *attempt, ans store.FinishAnswer, err error) {
	m.observe(now)
	m.heard(now, "finish", a.finishSent, ans.Now, err)
	if a.ended || !a.sending {
		return
	}
	a.sending = false
	switch {
	case err != nil:
		a.finishErr = err
		a.finishUnknown = a.finishUnknown || classify(err).unknown()
		if classify(err).invalid() || now.mono >= a.finishUntil {
			m.unrecorded(now, a)
			return
		}
		a.finishTries++
		a.finishAt = min(now.mono+int64(m.backoff(a.finishTries, a.job.spec.Timing.Heartbeat)), a.finishUntil)
		a.look(m, now)
	case ans.Recorded:
		m.recorded(now, a, false)
	case a.finishUnknown && m.leases():
		// The finish before this one may have been recorded and trimmed since, or somebody
		// took the run over before it arrived. The history knows.
		a.sending, a.finishSent, a.quiet = true, now, true
		m.emit(action{kind: doLookUp, attempt: a, timeout: callTimeout(a.job)})
	case a.finishUnknown:
		m.recorded(now, a, true)
	default:
		m.lostAtEnd(now, a)
	}
}

// lookedUp takes the store's answer to a doLookUp.
func (m *machine) lookedUp(now instant, a *attempt, ans store.HistoryAnswer, err error) {
	m.observe(now)
	m.heard(now, "history", a.finishSent, ans.Now, err)
	if a.ended || !a.sending {
		return
	}
	takenOver := slices.ContainsFunc(ans.Attempts, func(t store.Attempt) bool {
		return t.Slot == a.slot && t.Attempt == a.number && t.Status == store.StatusInterrupted && !t.HandedOver
	})
	if err == nil && takenOver {
		m.lostAtEnd(now, a)
	} else {
		m.recorded(now, a, true)
	}
}

// lostAtEnd: the store refused the token of an attempt that was to end.
func (m *machine) lostAtEnd(now instant, a *attempt) {
	m.tell(Lost{Run: m.describe(a), During: "finish"})
	m.end(a)
	m.watch(now, a.job, a.slot, 0, "", a.job.spec.Timing.Lease)
}

// recorded tells how the run ended.
func (m *machine) recorded(now instant, a *attempt, unproven bool) {
	d := m.describe(a)
	switch a.outcome {
	case store.OutcomeSuccess:
		m.tell(Succeeded{Run: d, Took: a.took, Unproven: unproven})
	case store.OutcomeFailed:
		m.tell(Failed{Run: d, Err: a.result, Took: a.took, Unproven: unproven})
	default:
		m.tell(Interrupted{Run: d, HandedOver: a.outcome == store.OutcomeReleased, Err: a.result, Took: a.took, Unproven: unproven})
	}
	m.end(a)
	if a.outcome == store.OutcomeReleased {
		m.watch(now, a.job, a.slot, a.number, m.instance, 0) // somebody must go on
	}
}

// unrecorded: the store did not take the outcome in time. The run stays open in
// the store until its lease ends.
func (m *machine) unrecorded(now instant, a *attempt) {
	m.tell(Unrecorded{Run: m.describe(a), Outcome: a.outcome, Err: a.finishErr})
	m.end(a)
	m.watch(now, a.job, a.slot, a.number, m.instance, a.job.spec.Timing.Lease)
}
