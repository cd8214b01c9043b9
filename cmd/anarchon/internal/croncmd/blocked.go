package croncmd

import (
	"log/slog"
	"strings"

	"github.com/anarchon-go/anarchon/core"
)

// warnOfBlockedSlots returns an event listener that logs a warning for the first slot that each run
// blocks. Only the run's own host warns, because a skip does not identify the run of another host.
func warnOfBlockedSlots(log *slog.Logger) func(core.Event) {
	unreported := map[string]core.Run{} // the newest run of each job on this host, until it ends or blocks a slot
	ended := func(run core.Run) {
		if unreported[run.Job].Token == run.Token {
			delete(unreported, run.Job)
		}
	}

	return func(e core.Event) {
		switch e := e.(type) {
		case core.Started:
			unreported[e.Run.Job] = e.Run
		case core.Succeeded:
			ended(e.Run)
		case core.Failed:
			ended(e.Run)
		case core.Interrupted:
			ended(e.Run)
		case core.Lost:
			ended(e.Run)
		case core.Unrecorded:
			ended(e.Run)
		case core.Removed:
			delete(unreported, e.Job)
		case core.Skipped:
			run, ok := unreported[e.Job]
			if !ok || e.Reason != core.SkipOverlap {
				return
			}
			if e.Slot > run.Slot && strings.HasPrefix(e.Holder, run.Instance) {
				delete(unreported, e.Job)
				log.Warn("a run blocks its job: slots are skipped until the command ends; if it hangs, use anarchon stop and set a timeout",
					"job", e.Job, "slot", formatSlot(e.Slot), "run", formatSlot(run.Slot), retryAttr(run.Retry))
			}
		}
	}
}
