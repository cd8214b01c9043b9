package overview

import (
	"slices"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// During a deploy or a canary, instances have different schedules for one job, and the store does not
// show which of them are still running. This file finds the slots that may therefore not have been due,
// and the slots that passed while a deploy had removed the job.

// OtherDefinition returns the registered definition if a run of another schedule was granted after the
// registration, so that [Job.Definition] is nil. Either schedule may be the one that remains.
func (j *Job) OtherDefinition() *control.Definition {
	if j.Definition() != nil {
		return nil
	}
	return j.Record.Definition
}

// otherScheduleUntil returns the time up to which a slot that did not run may not have been due,
// because only instances with [Job.OtherDefinition] may have been left since the last run. If the next
// slot of that definition did not run either, no such instance was running, and that slot is the
// result. Until that is known, the result is [store.Forever]. It is 0 if the job has no other definition.
func (j *Job) otherScheduleUntil() int64 {
	d := j.OtherDefinition()
	if d == nil {
		return 0
	}

	s := Within(Schedule(d.Schedule), d.Window())
	if s == nil {
		return store.Forever
	}

	next := s.Next(store.Time(j.Newest))
	if next.IsZero() || next.Add(d.MaxLate+store.LateTolerance).UnixMilli() > j.Now {
		return store.Forever
	}
	return next.UnixMilli()
}

// mayHaveHadOtherSchedule reports whether all instances may have had another schedule at a slot's time.
func (p *pastSlots) mayHaveHadOtherSchedule(slot int64) bool {
	if p.job.Newest < slot && slot < p.otherUntil {
		return true
	}

	j := p.job
	d := j.Definition()
	if d == nil {
		return false
	}

	// Whichever schedule the last run started with, an instance with this schedule has taken it over.
	wasTakenOver := j.Last.Attempt > 1 && !control.IsClosingAttempt(j.Last) && j.Schedule == d.Schedule
	if wasTakenOver && slot > j.Newest {
		return false
	}

	// A neighbouring run at a time that the schedule lacks shows that an instance had another schedule.
	// A run before Start shows nothing, because Start may have been moved since.
	// p.scheduledRuns[i-1] and p.scheduledRuns[i] are the runs before and after the slot.
	i, _ := slices.BinarySearch(p.scheduledRuns, slot)
	neighbours := p.scheduledRuns[max(i-1, 0):min(i+1, len(p.scheduledRuns))]
	return slices.ContainsFunc(neighbours, func(run int64) bool {
		return run >= max(d.Since, d.Start) && !hasSlot(p.schedule, run)
	})
}

// removedUntil returns the time up to which no slot of s counts as missed, because the job was forgotten
// and has returned. The result leaves out a slot that the job could catch up when it returned, and the
// slot of a one-off job, which is due even if no instance had the job.
func (j *Job) removedUntil(s core.Schedule) int64 {
	returnedAt := j.Record.ReturnedAt
	if returnedAt == 0 || j.IsOneOff() {
		return store.MinSlot - 1
	}

	newest := s.Prev(store.Time(returnedAt))
	if store.Time(returnedAt).Sub(newest) < j.settings().CatchUp {
		return newest.UnixMilli() - 1
	}
	return returnedAt
}

func hasSlot(s core.Schedule, slot int64) bool { return s.Prev(store.Time(slot)).UnixMilli() == slot }
