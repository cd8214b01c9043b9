package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// skipReason is the reason of the pause with which a manual run skips the job's next slot.
const skipReason = "a manual run replaced the next slot"

// Skip pauses a job for length, because a manual run replaces its next slot.
func (o Operator) Skip(ctx context.Context, job string, length time.Duration) error {
	o.skipsSlot = true
	_, err := o.Pause(ctx, job, length)
	return err
}

// IsSkipBy reports whether who has set p with [Operator.Skip].
func IsSkipBy(p store.Pause, who string) bool {
	return p.Why == skipReason && p.By == control.EscapePauseText(who)
}

// EndSkip ends the pause that skips the next slot on behalf of r, a request that was closed without a
// run. It leaves every other pause alone. An error matches [store.ErrUnknown].
func (o Operator) EndSkip(ctx context.Context, r control.Request) error {
	state, now, err := State(ctx, o.Store, r.Job)
	p := state.Pause
	isSkip := p.Stands(now) && IsSkipBy(p, r.Who)
	startedWithRequest := r.ID <= p.From && p.From <= r.ClosedAt
	if err == nil && isSkip && startedWithRequest {
		// Do not use Resume, which would also exempt the job from a pause of all jobs.
		_, err = o.setPauses(ctx, &window{}, []string{r.Job}, o.requestByName(0))
	}

	if err != nil { // %v, because the request is closed whatever the class of err
		return fmt.Errorf("%w: the request was withdrawn, but if it was to skip the next slot, the job may still be paused; "+
			"check the job, and resume it: %v", store.ErrUnknown, err)
	}
	return nil
}
