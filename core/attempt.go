package core

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// attempt is a run that was granted to this instance.
type attempt struct {
	run
	id     store.ClaimID // of the claim that was granted
	reason store.Reason
	by     string // who asked for it by hand
	number int
	token  store.Token
	phase  phase

	// The lease counts from when the request that was answered was sent, on
	// whichever clock ran further: the store may only believe it longer.
	leaseFrom instant
	leaseLen  time.Duration

	beating  bool    // a heartbeat is in flight
	beatSent instant // of that heartbeat
	beatAt   int64   // monotonic: the next one
	beatErr  error   // of the last one

	lost        bool  // the store refused the token
	quiet       bool  // no more heartbeats
	unconfirmed bool  // the lease is over on our clocks, and the store said nothing
	cause       error // with which the handler's context was cancelled
	started     instant
	timeoutAt   int64 // monotonic; 0: none
	stuckAt     int64 // monotonic; 0: not cancelled

	finish
	execution *execution // the driver's, while the handler runs
}

type phase uint8

const (
	confirming phase = iota // the lease may be over: a heartbeat comes first
	running                 // the handler runs
	finishing               // the handler returned, never started, or is not waited for; the store must record it
)

func (a *attempt) count(m *machine, by int) {
	if a.phase != running {
		m.pending += by
	}
	if a.phase == confirming {
		m.occupied += by
	}
}

func (m *machine) enter(a *attempt, p phase) {
	a.count(m, -1)
	a.phase = p
	a.count(m, 1)
}

// granted takes a Won.
func (m *machine) granted(now instant, c *claim, ans store.ClaimAnswer) {
	m.noteFingerprint(c.job, ans.Fingerprint)
	c.job.won = true
	m.noteGrant(&ans)
	c.job.noteGranted(c.slot)
	a := &attempt{
		run: newRun(c.job, c.slot), id: c.id, reason: c.reason, number: ans.Attempt, token: ans.Token,
		// Never longer than it was asked for, whatever the store says.
		leaseFrom: c.sent, leaseLen: min(max(ans.Left, 0), c.job.spec.Timing.Lease),
	}
	if c.hand != nil {
		a.by = c.hand.by
	}
	m.become(c, a)
	m.planBeat(a)
	switch {
	case m.stopping:
		m.giveBack(now, a, ErrStopped)
	case a.job.removed():
		m.giveBack(now, a, errRemoved)
	case c.told && a.job.spec.Timing.Overlap == OverlapSkip && !m.mayTake(now, &a.run):
		m.sendFinish(now, a, store.OutcomeInterrupted, errNewer) // what is due goes first, and this stays skipped
	case c.watched && a.tooLate(now) > 0:
		// It was ours while nobody knew. A first attempt may not begin so late; the one
		// that takes it over may.
		m.giveBack(now, a, errUnheard)
	case m.leases() && a.leaseLeft(now) < a.job.spec.Timing.Heartbeat:
		// The answer was slow, or this process was frozen: somebody else may
		// have the run by now. Ask before the handler starts.
		m.beat(now, a)
	default:
		m.start(now, a)
	}
	m.replyAll(c, a.result) // why it does not begin, or nil
}

func (a *attempt) leaseLeft(now instant) time.Duration { return a.leaseLen - now.since(a.leaseFrom) }

// tooLate returns how long after its slot a first attempt would start, if that is more than
// it may be, else 0.
func (a *attempt) tooLate(now instant) time.Duration {
	t := &a.job.spec.Timing
	bound := t.MaxLate
	if a.reason == store.ReasonCatchUp {
		bound = t.CatchUp
	}
	if by := late(now.ms(), a.slot); a.number == 1 && a.reason != store.ReasonTakeover && by > bound+store.LateTolerance {
		return by
	}
	return 0
}

// start starts the handler, unless the promise of max late forbids it: a grant
// that was confirmed late may have waited for any time.
func (m *machine) start(now instant, a *attempt) {
	if by := a.tooLate(now); by > 0 {
		m.tell(Skipped{Job: a.job.spec.Name, Slot: a.slot, Last: a.slot, Reason: SkipLate, By: by})
		m.sendFinish(now, a, store.OutcomeInterrupted, fmt.Errorf("granted, but it could start only %s after the slot", store.FormatDuration(by)))
		return
	}
	m.enter(a, running)
	m.handlers[a] = struct{}{}
	a.started = now
	if a.job.spec.Timeout > 0 {
		a.timeoutAt = now.mono + int64(a.job.spec.Timeout)
	}
	m.tell(Started{Run: m.describe(a), At: now.time()})
	m.emit(action{kind: doStart, attempt: a})
	a.look(m, now)
}

// describe returns what the handler and the events see of a run.
func (m *machine) describe(a *attempt) Run {
	return Run{
		Job: a.job.spec.Name, Slot: a.slot, ScheduledAt: store.Time(a.slot),
		Attempt: a.number, Token: a.token, Reason: a.reason, Instance: m.instance, By: a.by,
	}
}

// planBeat sets the next heartbeat. The times lie on a grid of an eighth of the
// interval, so that heartbeats that are due near each other go together.
func (m *machine) planBeat(a *attempt) {
	beat := int64(a.job.spec.Timing.Heartbeat)
	grid := max(beat/8, 1)
	a.beatAt = (a.leaseFrom.mono + beat) / grid * grid
}

func (m *machine) beat(now instant, a *attempt) {
	a.beating, a.beatSent = true, now
	m.emit(action{kind: doBeat, attempt: a, timeout: callTimeout(a.job)})
}

// heartbeatRequest is what a doBeat action sends.
func (m *machine) heartbeatRequest(a *attempt) store.HeartbeatRequest {
	return store.HeartbeatRequest{Job: a.job.spec.Name, Slot: a.slot, Token: a.token, Lease: a.job.spec.Timing.Lease}
}

// look does what is due for a granted run: renew, cancel on timeout, say
// that the lease is over, give up a handler that ignores its context, repeat a
// finish. Then it sets the run's timer for the next of these.
func (a *attempt) look(m *machine, now instant) {
	if a.ended {
		m.timed.remove(a)
		return // its handler runs on
	}
	if a.phase == running && a.timeoutAt > 0 && now.mono >= a.timeoutAt && a.cause == nil {
		m.cancel(now, a, ErrTimeout)
	}
	if a.phase == running && a.stuckAt > 0 && now.mono >= a.stuckAt {
		m.stuck(now, a)
	}
	if a.phase == finishing && m.finishDue(now, a) {
		return
	}
	if m.renews(a) {
		over := a.phase == running && !a.unconfirmed && a.leaseLeft(now) <= 0
		if !a.beating && (now.mono >= a.beatAt || over) {
			m.beat(now, a)
		}
		if over {
			a.unconfirmed = true
			cancels := a.job.spec.OnUnconfirmed == CancelHandler && a.cause == nil
			m.tell(Unconfirmed{Run: m.describe(a), Err: a.beatErr, Cancelled: cancels})
			if cancels {
				m.cancel(now, a, ErrUnconfirmed)
			}
		}
	}
	m.noteFailures(a)
	if due := m.attemptDue(now, a); due != never {
		m.timed.set(a, due)
	} else {
		m.timed.remove(a)
	}
}

// renews reports whether the run's lease is to be kept.
func (m *machine) renews(a *attempt) bool { return m.leases() && !a.quiet && !a.lost }

// noteFailures counts an attempt whose heartbeat or finish failed and is to be sent again.
func (m *machine) noteFailures(a *attempt) {
	m.noteRepeats(&a.run, a.beatErr != nil && m.renews(a) || a.finishErr != nil)
}

func (m *machine) attemptDue(now instant, a *attempt) int64 {
	due := int64(never)
	if a.phase == running && a.cause == nil && a.timeoutAt > 0 {
		due = min(due, a.timeoutAt)
	}
	if a.phase == running && a.stuckAt > 0 {
		due = min(due, a.stuckAt)
	}
	if a.phase == finishing {
		due = min(due, a.finishDueAt())
	}
	if m.renews(a) {
		if !a.beating {
			due = min(due, a.beatAt)
		}
		if a.phase == running && !a.unconfirmed {
			due = min(due, now.mono+int64(a.leaseLeft(now)))
		}
	}
	return due
}

// beatAnswered takes the store's answer to a doBeat.
func (m *machine) beatAnswered(now instant, a *attempt, ans store.HeartbeatAnswer, err error) {
	m.observe(now)
	m.heard(now, "heartbeat", a.beatSent, ans.Now, err)
	if !a.beating {
		return
	}
	a.beating = false
	if a.ended || a.lost {
		return
	}
	switch {
	case err != nil:
		a.beatErr = err
		// The handler goes on: nothing says that the run is lost. Ask again soon.
		a.beatAt = max(a.beatAt, now.mono+int64(a.job.spec.Timing.Heartbeat)/4)
		if m.stopping && a.phase == confirming {
			m.giveBack(now, a, ErrStopped)
			return
		}
	case ans.Renewed:
		a.beatErr = nil
		m.noteFailures(a)
		a.leaseFrom, a.leaseLen = a.beatSent, a.job.spec.Timing.Lease
		m.planBeat(a)
		if a.unconfirmed {
			a.unconfirmed = false
			m.tell(Confirmed{Run: m.describe(a)})
		}
		if a.phase == confirming {
			m.confirmed(now, a)
			return
		}
	case a.phase == finishing:
		// Perhaps the finish took effect and its answer was lost: the finish
		// itself decides.
		a.quiet = true
	default:
		m.lose(now, a, "heartbeat")
		return
	}
	a.look(m, now)
}

// confirmed: a grant that was stale when it arrived is still ours.
func (m *machine) confirmed(now instant, a *attempt) {
	switch {
	case m.stopping:
		m.giveBack(now, a, ErrStopped)
	case a.job.removed():
		m.giveBack(now, a, errRemoved)
	case a.leaseLeft(now) < a.job.spec.Timing.Heartbeat:
		m.beat(now, a) // this answer was slow too
	default:
		m.start(now, a)
	}
}

// lose ends an attempt whose token the store refused. The handler is cancelled;
// what it still returns is not reported to the store. The run itself is watched
// from now on, like everybody else's.
func (m *machine) lose(now instant, a *attempt, during string) {
	m.tell(Lost{Run: m.describe(a), During: during})
	a.lost = true
	m.detach(a)
	if a.phase == running {
		if a.cause == nil {
			m.cancel(now, a, ErrLost)
		}
		a.look(m, now)
	} else {
		m.end(a)
	}
	m.watch(now, a.job, a.slot, 0, "", a.job.spec.Timing.Lease)
}

// cancel cancels the handler's context. From then on it has the stop timeout to
// return.
func (m *machine) cancel(now instant, a *attempt, cause error) {
	a.cause = cause
	a.stuckAt = now.mono + int64(a.job.spec.Timing.StopTimeout)
	m.emit(action{kind: doCancel, attempt: a, cause: cause})
}

// stuck: a handler ignores its context. It must not block its job for ever. After a
// timeout the run is over, and nobody begins it again beside this handler; else its lease
// is left to end, so that another instance can go on.
func (m *machine) stuck(now instant, a *attempt) {
	a.stuckAt = 0
	m.tell(Stuck{Run: m.describe(a), Cause: a.cause})
	if !a.lost && errors.Is(a.cause, ErrTimeout) {
		a.took = now.since(a.started)
		m.sendFinish(now, a, store.OutcomeFailed, fmt.Errorf("%w after %s, and its handler still runs", ErrTimeout, store.FormatDuration(a.job.spec.Timeout)))
		return
	}
	if a.quiet = true; a.lost {
		return
	}
	m.detach(a)
	m.watch(now, a.job, a.slot, a.number, m.instance, max(a.leaseLeft(now), 0))
}
