package overview

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// OlderSlot is the error for a run by hand whose job has an older slot that goes first: the
// store would not grant that one after a newer one.
type OlderSlot struct {
	Slot    int64
	Planned bool // it is due, and no instance has asked for it yet; else it waits for one to take it over
}

func (e *OlderSlot) Error() string {
	if e.Planned {
		return "its planned slot is due, and goes first; ask again in a moment"
	}
	return "a run of it waits for an instance to take it over, and goes first"
}

// HandOver hands a run that a person asks for to the instances that have the job, see
// [store.HandOver], unless an older slot goes first: that is an [OlderSlot].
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
		if slot, due := plannedFirst(&jobs.Jobs[0], req.Slot, jobs.Now); due {
			return store.ClaimAnswer{}, &OlderSlot{Slot: slot, Planned: true}
		}
	}
	return store.HandOver(ctx, s, req)
}

// plannedFirst returns the planned slot before a run by hand if the instances may be in its
// jitter, which is shorter than half the time to the next slot: nobody ran it yet, and no run
// that was held when it fell due made overlap skip it.
func plannedFirst(j *store.JobState, slot, now int64) (planned int64, due bool) {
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
