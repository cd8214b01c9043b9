// Package unshared runs jobs on every instance of a service, such as a job that refreshes a cache or
// reports the health of its host. [New] returns an ordinary [core.Scheduler] whose store is in the
// memory of the process, so it shares nothing with other instances:
//
//	local, err := unshared.New(core.Options{})
//	err = local.Add(core.Job{Name: "cache", Schedule: core.Every(time.Minute), Handler: refresh})
//	err = local.Run(ctx)
//
// Schedules, timeouts, recovered panics, retries, events and middleware work as in any scheduler.
// Overlap prevention, pauses and the history apply to this process only, and the command anarchon
// cannot see the jobs.
//
// # Restarts
//
// A new process does not know what the previous one has run, so each job starts with its next slot.
// A restart therefore repeats no slot and catches none up, whatever [core.Timing.CatchUp] is. It
// loses the history, the pauses and the pending retries. A run that the shutdown interrupts is not
// restarted, so set [core.Options.Grace] to let it finish. To run a job at every start, call
// [core.Scheduler.RunNow] in another goroutine, because it waits for Run.
//
// A one-off job is the exception: it still runs if it is added within [core.Timing.MaxLate] of its
// time, even if the previous process has run it. If it is added later, it does not run, and monitoring
// reports it as missed. Do not add a one-off job whose time has passed.
//
// # Clock changes
//
// If the host's clock is set back, the slots that have run are not repeated. If it is set back to more
// than a day before a job's first slot, the job's slots are skipped; restart the process.
//
// # Removed jobs
//
// A job that is removed, also by [core.Scheduler.Sync], is forgotten and later pruned automatically.
// A removed job that is paused by name stays until its pause ends.
package unshared

import (
	"cmp"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// New returns a scheduler with an empty store of its own, which needs no cleanup. It returns the
// errors of [core.New].
//
// New turns on opts.Timing.NoCatchUpWhenNew, because every job is new after a restart. The default of
// MaxAttempts is 1, because no other instance can restart a run. The store also uses opts.Now.
func New(opts core.Options) (*core.Scheduler, error) {
	opts.Timing.NoCatchUpWhenNew = true
	opts.Timing.MaxAttempts = cmp.Or(opts.Timing.MaxAttempts, 1)

	p := &pruner{prunedAt: time.Now()}
	opts.OnEvent = core.CombineListeners(p.onEvent, opts.OnEvent)

	s, err := core.New(model.New(model.Options{Now: opts.Now}), opts)
	p.scheduler = s // events are delivered only during Run
	return s, err
}
