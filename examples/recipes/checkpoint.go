package recipes

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// errStaleToken means that a later attempt has already saved a checkpoint.
var errStaleToken = errors.New("stale fencing token: the run was taken over")

// checkpoints stores the progress of each slot, for example in a table with the primary key (job,
// slot).
type checkpoints interface {
	Load(ctx context.Context, job string, slot int64) (done int, err error)
	// Save returns errStaleToken if a greater token has been saved.
	Save(ctx context.Context, job string, slot int64, token int64, done int) error
}

// reindex processes pages in order and resumes from the last checkpoint after a crash or a deploy.
// When its context is canceled, it returns before the next page.
//
// A handler that returns an error ends its run as failed, and no instance resumes a failed run.
// core.Retry therefore restarts the loop from the last checkpoint after an error, such as a
// database restart. A page is repeated if its checkpoint was not saved, so page must be idempotent.
func reindex(pages int, page func(context.Context, int) error, progress checkpoints) core.Handler {
	return core.Retry(10, 10*time.Second, func(ctx context.Context, run core.Run) error {
		done, err := progress.Load(ctx, run.Job, run.Slot)
		if err != nil {
			return err
		}

		for ; done < pages; done++ {
			if ctx.Err() != nil {
				return context.Cause(ctx) // after core.ErrStopped, the next attempt resumes here
			}
			if err := page(ctx, done); err != nil {
				return err
			}

			// The fencing token lets Save reject an instance whose run has been taken over.
			err := progress.Save(ctx, run.Job, run.Slot, int64(run.Token), done+1)
			if errors.Is(err, errStaleToken) {
				return core.Permanent(err)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}
