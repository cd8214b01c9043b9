// Package operator implements every operation on a namespace's jobs: pause, resume, trigger,
// withdraw, stop, close, forget and register. The scheduler, the status page and the command are
// its front ends. Package control defines the records that the operations change, and package
// overview derives read-only views from them.
//
// Package core imports this package, so it must not import core or third-party modules.
//
// # Without control records
//
// If control records are unavailable, the operations act on each job directly, and the commands do
// less:
//
//   - pause: Only the last pause is kept, so a slot that an earlier pause skipped can appear as
//     missed and be caught up. A pause by name during pause -all counts from the start of
//     pause -all.
//   - pause -all: Only the jobs that the store knows are paused. Pause other jobs by name, with
//     -allow-unknown.
//   - resume -all: The command warns that it cannot check the namespace's pause, and fails if the
//     jobs show that it is active.
//   - trigger: The command claims the run and hands it over, so the handler sees attempt 2 with the
//     reason takeover. The command is refused instead of waiting, and -slot is unavailable.
//   - stop: The run ends in the store immediately. The handler is cancelled at its next heartbeat,
//     can overlap with the next run, and fires the alert RunsLost.
//   - forget, prune: Unavailable.
//   - Catch-up: Until a job has run, a starting instance catches up nothing with NoCatchUpWhenNew.
//     Until a changed schedule has run, catch-up reaches back only MaxLate.
//   - anarchon runs and the status page: A new job or a changed schedule appears only after its
//     first run. The tools assume the default timing and no Start or End, so they can report a slot
//     as missed that was not.
//
// trigger and stop also act directly on a job that no instance has registered.
//
// A triggered run that is handed over counts as the job's newest slot, so it can displace a slot
// that is delayed by jitter or has not been caught up yet. Let such slots start before you trigger.
// If a job with MaxAttempts: 1 has never run, use RunNow, because a run that is handed over could
// start again after a crash.
package operator
