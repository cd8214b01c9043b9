package overview

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// OlderSlot is the error for a manual run that must wait for an older slot of the job, because the
// store would not grant the older slot after a newer one.
type OlderSlot struct {
	Slot    int64
	Planned bool // true if the slot is due but unclaimed; false if its run awaits a takeover
}

func (e *OlderSlot) Error() string {
	if e.Planned {
		return "a scheduled slot of the job is due and must run first; try again in a moment"
	}
	return "an earlier run of the job is waiting for a takeover and must run first"
}

// HandOver hands a manual run over to the instances that have the job; see [store.HandOver]. It
// returns an [OlderSlot] error if an older slot must run first.
func HandOver(ctx context.Context, s store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
	runs, err := Unfinished(ctx, s, req.Job)
	if err != nil {
		return store.ClaimAnswer{}, err
	}
	for _, r := range runs {
		if r.Slot != req.Slot && r.Left == 0 {
			return store.ClaimAnswer{}, &OlderSlot{Slot: r.Slot}
		}
	}
	jobs, err := store.Jobs(ctx, s, store.JobsRequest{Jobs: []string{req.Job}})
	if err != nil && !errors.Is(err, store.ErrUnsupported) {
		return store.ClaimAnswer{}, err
	}
	if len(jobs.Jobs) > 0 {
		if slot, due := pendingScheduledSlot(&jobs.Jobs[0], req.Slot, jobs.Now); due {
			return store.ClaimAnswer{}, &OlderSlot{Slot: slot, Planned: true}
		}
	}
	return store.HandOver(ctx, s, req)
}

// pendingScheduledSlot returns the last scheduled slot before a manual run, and whether instances
// may still be waiting out their jitter to claim it. Jitter is less than half the gap between
// slots. The slot is not pending if it was granted or was skipped because of an overlap.
func pendingScheduledSlot(j *store.JobState, slot, now int64) (planned int64, due bool) {
	schedule := Schedule(j.Schedule)
	if schedule == nil || j.Pause.Stands(now) {
		return 0, false
	}
	planned = schedule.Prev(store.Time(slot)).UnixMilli()
	if j.Overlap != store.OverlapAllow && j.End > planned {
		return 0, false
	}
	jitter := min(schedule.MinGap()/2, time.Minute)
	return planned, j.Newest < planned && slot-planned < jitter.Milliseconds()
}
