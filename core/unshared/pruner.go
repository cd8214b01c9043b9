package unshared

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// pruneInterval is the minimum time between two passes over all jobs in the store.
const pruneInterval = 10 * time.Minute

// pruner deletes removed jobs from the store. It needs no timer, because the store does not grow
// while there are no events.
//
// The pruner ignores errors. The store cannot fail, and the next pass repeats what was refused.
type pruner struct {
	scheduler *core.Scheduler
	prunedAt  time.Time
}

func (p *pruner) onEvent(e core.Event) {
	ctx := context.Background()

	// Forget the job immediately, or monitoring would report its next slot as missed.
	if removed, ok := e.(core.Removed); ok {
		_ = p.scheduler.Forget(ctx, removed.Job)
	}

	if time.Since(p.prunedAt) < pruneInterval {
		return
	}
	p.prunedAt = time.Now()

	_, _ = p.scheduler.ForgetRemoved(ctx, "") // covers a dropped event, and a run that was granted after Forget
	_, _ = p.scheduler.Prune(ctx, "", 0)      // keeps a job for as long as its last slot could run again
}
