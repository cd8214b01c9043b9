package recipes

import (
	"context"

	"github.com/anarchon-go/anarchon/core"
)

// checkpoints stores the progress of each slot, for example in a table with the primary key (job,
// slot).
type checkpoints interface {
	Load(ctx context.Context, job string, slot int64) (done int, err error)
	Save(ctx context.Context, job string, slot int64, token int64, done int) error
}

// reindex processes pages in order and resumes from the last checkpoint after a crash or a deploy.
// When its context is canceled, it returns before the next page.
func reindex(pages int, page func(context.Context, int) error, progress checkpoints) core.Handler {
	return func(ctx context.Context, run core.Run) error {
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
			if err := progress.Save(ctx, run.Job, run.Slot, int64(run.Token), done+1); err != nil {
				return err
			}
		}
		return nil
	}
}
