package operator

import (
	"context"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// SkipReason is the reason of the pause with which a manual run skips the job's next slot.
const SkipReason = "a manual run replaced the next slot"

// EndSkip ends the pause that skips the next slot on behalf of r, a request that was closed without a
// run. It leaves every other pause alone. An error matches [store.ErrUnknown].
func (o Operator) EndSkip(ctx context.Context, r control.Request) error {
	state, now, err := State(ctx, o.Store, r.Job)
	p := state.Pause
	isSkip := p.Stands(now) && p.Why == SkipReason && p.By == r.Who
	startedWithRequest := r.ID <= p.From && p.From <= r.ClosedAt
	if err == nil && isSkip && startedWithRequest {
		// Do not use Resume, which would also exempt the job from a pause of all jobs.
		_, err = o.setPauses(ctx, &window{}, []string{r.Job}, store.PauseRequest{By: o.Who})
	}

	if err != nil { // %v, because the request is closed whatever the class of err
		return fmt.Errorf("%w: the request was withdrawn, but if it was to skip the next slot, the job may still be paused; "+
			"check the job, and resume it: %v", store.ErrUnknown, err)
	}
	return nil
}
