package recipes

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// heavyScheduler returns a scheduler that runs one job at a time on this instance. Its other jobs
// wait for up to 6 hours.
func heavyScheduler(st store.Store) (*core.Scheduler, error) {
	return core.New(st, core.Options{MaxRuns: 1, Timing: core.Timing{CatchUp: 6 * time.Hour}})
}
