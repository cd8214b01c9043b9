package operator

import (
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
)

// probeJob is the job of a request that only checks whether the store serves requests of that kind.
const probeJob = "anarchon/probe"

// maxSingleTries is how often a request for one job is sent while its outcome is unknown.
const maxSingleTries = 3

// splitter sends a request for many jobs, and sends it again in halves after an error. One damaged
// job fails a whole request, and so do jobs that together need longer than a call's timeout. The
// request must be idempotent.
type splitter[Job any] struct {
	send func([]Job) error
	// probe sends a request that depends on no stored job. If it fails too, halving cannot help.
	probe func() error
	// skip receives a job whose own request failed. An error ends the work.
	skip func(Job, error) error
}

func (s splitter[Job]) sendAll(ctx context.Context, jobs []Job) error {
	for tries := 1; ; tries++ {
		if err := ctx.Err(); err != nil {
			return notApplied{err}
		}

		err := s.send(jobs)
		if err == nil {
			return nil
		}
		if errors.Is(err, store.ErrInvalid) || ctx.Err() != nil {
			return err
		}
		if probeErr := s.probe(); probeErr != nil { // the jobs are not the cause
			return err
		}

		if len(jobs) > 1 {
			half := len(jobs) / 2
			if err := s.sendAll(ctx, jobs[:half]); err != nil {
				return err
			}
			return s.sendAll(ctx, jobs[half:])
		}

		if !store.IsUnknown(err) || tries == maxSingleTries {
			return s.skip(jobs[0], err)
		}
	}
}
