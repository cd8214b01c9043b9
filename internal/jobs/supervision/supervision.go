// Package supervision lets anarchon cron select a mode of core.Scheduler that is not public. In this
// mode the handlers are commands, which cannot check a fencing token and are costly to interrupt:
//
//   - A handler whose lease is unconfirmed or lost is cancelled only when another copy could start.
//   - With OverlapSkip, a run waits until the job's previous handler on this instance has returned.
//   - A lease is renewed until the handler returns, except at the end of a shutdown.
//   - In a shutdown, a handler and the retries of its finish share one StopTimeout.
//
// The scheduler also omits the warning about ignored settings, which anarchon cron logs with the job's line.
package supervision

import "time"

// Key is the key under which the context of Scheduler.Run holds a [Mode].
type Key struct{}

// Mode turns supervision on.
type Mode struct {
	// Notify receives every notice, unless it is nil. It must not block, because it is called on the
	// goroutine that renews the leases.
	Notify func(Notice)
}

// Notice reports that a run has ended badly, or that other runs may have. Only the instance whose
// call to the store ended a run receives its notice.
type Notice struct {
	Kind    Kind
	Job     string
	Slot    int64 // in Unix milliseconds; identifies the run in the store
	Retry   int   // n for retry n, whose scheduled slot is Slot − n; otherwise 0
	Attempt int
	Token   int64 // 0 for Died

	// The remaining fields are set for Failed, TimedOut and Interrupted.
	Rerun    int64     // the earlier slot that a manual run repeats, or 0
	Err      error     // the error that the history records
	Returned error     // the handler's error; nil if the handler returned nil, never started or still runs
	RetryAt  time.Time // when the next retry is due; zero if none follows
}

// Kind is what a [Notice] reports.
type Kind uint8

const (
	// Granted means that the store granted an attempt. The grant has closed the job's other runs that
	// had no live lease, and only the history shows whether there were any.
	Granted Kind = iota + 1
	// Failed means that the handler returned an error.
	Failed
	// TimedOut means that the handler exceeded the job's timeout.
	TimedOut
	// Interrupted means that the attempt was cut short without an operator's request, and that no
	// other attempt follows.
	Interrupted
	// Died means that a takeover claim closed a run whose lease had ended.
	Died
)
