package core

import (
	"log/slog"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Event is something that happened in this instance. The concrete types are
// those of this file; use a type switch. Later versions may add types.
type Event interface{ level() slog.Level }

// Added: this instance has the job now; whether it ever runs it is open. It is for those who
// count: a counter that first appears with its first fault shows no increase.
type Added struct{ Job string }

// Started: a handler begins.
type Started struct {
	Run Run
	At  time.Time
}

// Succeeded: a handler returned nil and the store recorded it.
type Succeeded struct {
	Run  Run
	Took time.Duration
	// Unproven is set where a repeated finish found no record any more; see
	// store.FinishAnswer.
	Unproven bool
}

// Failed: a handler returned an error, panicked ([PanicError]) or timed out
// ([ErrTimeout]), and the store recorded it. The run is over. One that timed out may
// still run: then Err says so, and [Stuck] came before.
type Failed struct {
	Run      Run
	Err      error
	Took     time.Duration
	Unproven bool
}

// Interrupted: a run stopped half way. HandedOver says that the store has it
// back and another instance can go on at once.
type Interrupted struct {
	Run        Run
	HandedOver bool
	Err        error // what the handler returned, or why it never started
	Took       time.Duration
	Unproven   bool
}

// Lost: the store refused this attempt's token: somebody else has the run, or
// had it, or found that its last attempt's lease was over, and closed it.
type Lost struct {
	Run Run
	// During says what was refused: "heartbeat" or "finish".
	During string
}

// Unconfirmed: the lease of a running handler ended, counted on this instance's
// clock, without an accepted renewal. The handler goes on, or is cancelled with
// [ErrUnconfirmed], as the job says.
type Unconfirmed struct {
	Run       Run
	Err       error // of the last heartbeat
	Cancelled bool
}

// Confirmed: a run that was [Unconfirmed] is renewed again; nobody took it over.
type Confirmed struct{ Run Run }

// Unrecorded: the store did not answer a finish within the stop timeout. The
// handler has returned; the run stays open until its lease ends, and may then
// be executed again.
type Unrecorded struct {
	Run     Run
	Outcome store.Outcome
	Err     error // of the last try
}

// Stuck: a handler still runs after the stop timeout although its context was
// cancelled. If it timed out, its run is over: [Failed] follows. Else its lease is not
// renewed any more, so that another instance can take the run over.
type Stuck struct {
	Run   Run
	Cause error // the cause of the cancellation
}

// Standby: another instance has the run; this one watches its lease.
type Standby struct {
	Job    string
	Slot   int64
	Holder string
	Left   time.Duration
}

// SkipReason says why a slot was not run by this instance.
type SkipReason string

const (
	SkipLate        SkipReason = "late"              // more than max late after the slot
	SkipEarly       SkipReason = "early"             // the store's clock is behind by more than max late
	SkipOverlap     SkipReason = "overlap"           // another run of the job is held
	SkipPaused      SkipReason = "paused"            // the job is paused in the store
	SkipSuperseded  SkipReason = "superseded"        // a newer slot is due or was granted first
	SkipExhausted   SkipReason = "exhausted"         // the run used its attempts
	SkipCapacity    SkipReason = "capacity"          // MaxRuns handlers ran until it was too late, also to catch up
	SkipUnreachable SkipReason = "store unreachable" // the store did not take the claim until it was too late
	SkipUnknown     SkipReason = "outcome unknown"   // as unreachable, but a claim may have been granted
	SkipRefused     SkipReason = "refused"           // the store calls the claim invalid
	SkipStopped     SkipReason = "stopped"           // this instance stops
	SkipRemoved     SkipReason = "removed"           // the job was removed from this instance
)

// Skipped: a slot was due and this instance does not run it. Losing a claim to
// another instance is no skip.
type Skipped struct {
	Job    string
	Slot   int64
	Last   int64 // the last slot skipped with it, equal to Slot if it is one only
	Reason SkipReason
	By     time.Duration // late, early: by how much
	Holder string        // overlap: who holds the run in the way. Paused: who paused the job, and why
	Err    error         // the last error of the claim, if it had one
}

// Missed: nobody ran the slots from First to Last, and they are too old to catch up: no
// instance was there. It is told when an instance begins, by a store that knows how the job
// was planned, unless catch-up is disabled. Slots before and after a pause have an event each.
type Missed struct {
	Job         string
	First, Last int64 // Unix milliseconds; equal if it is one only
}

// ClockJump: the wall clock jumped against the monotonic one: it was stepped, or
// the machine was suspended.
type ClockJump struct{ By time.Duration }

// ClockSkew: the store's clock differs from this instance's by more than a
// second, or by more than max late (Severe): then this instance may be granted nothing
// that is due, and if so, Healthy says it as long as it lasts.
type ClockSkew struct {
	By     time.Duration // store − instance
	Severe bool
}

// StoreClockBack: the store's clock went back, by at least so much: it stands that far
// before a grant that the store made. Jobs go on; slots that ran while the clock was ahead
// do not run again, and leases were cut to their length. It is told once, until the clock
// has passed that grant.
type StoreClockBack struct{ By time.Duration }

// Paused: this process did not run for so long. Leases should be three times as
// long as the pauses that a host shows.
type Paused struct {
	For   time.Duration
	Lease time.Duration // the shortest lease of a job, under three times the pause
}

// StoreFailed: the store began to fail or to refuse calls, all of them or one kind:
// reads (recall, history) or writes (claim, heartbeat, finish). Until [StoreBack] it is
// reported once for each cause, eight at most.
//
// With a Job it is no outage: the store calls a takeover of that job, or a question for
// its history, invalid. It is reported once for each job: the service and the plugin do
// not fit together, and the job is not taken over, or not caught up. During "add" the job's
// timing does not suit the store, which was away when the job was added: it is not run.
type StoreFailed struct {
	During string // the verb
	Job    string // the one that is refused; empty in an outage
	Err    error
}

// StoreBack: the store answers again, both kinds of calls. Where no write that failed
// is repeated any more, a read that is answered is enough. Down is the time from the
// first call that failed to this answer; on a claim-only backend nothing may have been
// asked in between.
type StoreBack struct{ Down time.Duration }

// ScheduleMismatch: another instance plans this job by another schedule, or by
// other rules of the time zone: two versions are deployed side by side, or tzdata differs.
type ScheduleMismatch struct {
	Job          string
	Ours, Theirs string // fingerprints
}

// ScheduleBroken: the schedule of a job panicked. The job is planned no more by this
// instance; a run that is under way goes on, and so do the other jobs. Remove the job
// and add it with another schedule.
type ScheduleBroken struct {
	Job   string
	Panic string // its value as text
}

// schedulerRuns: the scheduler has begun, with so many jobs. It is for the log alone, where a
// service whose first slot is hours away would say nothing else.
type schedulerRuns struct {
	on   store.Description
	away bool // it has not described itself yet
	jobs int
}

// schedulerStopped: Run returns. For the log alone, too: whoever stops a service at rest
// wants to see that it was heard.
type schedulerStopped struct{ stuck int }

// Warning: something that works but should be looked at, found when a job was
// added or the store was opened.
type Warning struct {
	Job  string // empty: the store
	Text string
}

// EventsDropped: the callback was so slow that events had to be dropped before
// this one.
type EventsDropped struct{ Count int }
