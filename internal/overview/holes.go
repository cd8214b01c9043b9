package overview

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// The reasons why a slot did not run, as far as the stored data shows.
const (
	Paused  = "paused"
	Overlap = "overlap"   // another run of the job was held
	Missed  = "missed"    // no instance claimed the slot in time
	Unknown = "not known" // the schedule may have been different, or a run crashed at an unknown time
)

// Hole is a sequence of consecutive slots that did not run for the same reason.
type Hole struct {
	Why         string
	First, Last int64
	Slots       int
	Behind      store.Attempt // for Overlap, the run that blocked the last slot
	Pause       store.Pause   // for Paused, the pause of the job or the namespace
}

// MaxSlots limits how many slots of a job are examined, newest first. Without a limit, an abandoned
// job that was due every second would take too long.
const MaxSlots = 2000

// FindHoles returns the slots that did not run, newest first, as far back as attempts reaches. For
// a job whose whole history is known, or that has not run with its registered schedule, it goes
// back to the registration. s is the parsed [Job.ScheduleText]. attempts must be sorted newest
// first, and limit is how many were requested, or 0 if the history was not read.
func (j *Job) FindHoles(s core.Schedule, attempts []store.Attempt, limit int, lease bool) (holes []Hole) {
	d := j.Definition()
	if s == nil || !j.Granted && d == nil {
		return nil
	}
	ran, from := grantedSlots(s, &j.JobState, attempts)
	missedFrom := min(j.Newest, scheduleConfirmedFrom(s, ran)) // earlier slots may not have been due
	if d != nil {
		missedFrom = j.DueAfter()
		if !j.Granted || j.rescheduled(d) {
			from = max(from, missedFrom)
		} else if n := len(attempts); lease && n > 0 && n < min(limit, j.HistorySize, d.HistorySize) {
			from = min(from, missedFrom)
		}
	}
	s = Within(s, d.Window())
	extendsHole := false // the slot examined just before this one is part of the last entry in holes
	at := s.Prev(store.Time(j.Now))
	for range MaxSlots {
		slot := at.UnixMilli()
		if at.IsZero() || slot <= from {
			break
		}
		at = s.Prev(at.Add(-time.Millisecond))
		h := j.explain(slot, attempts, lease)
		if _, found := slices.BinarySearch(ran, slot); found || slot > j.Newest && j.Now-slot < j.ClaimWindow() && !j.definitelySkipped(h) {
			extendsHole = false
			continue
		}
		if h.Why == Missed && slot < missedFrom {
			h.Why = Unknown
		}
		if i := len(holes) - 1; extendsHole && holes[i].Why == h.Why && holes[i].Pause == h.Pause {
			holes[i].First = slot
			holes[i].Slots++
		} else {
			holes = append(holes, h)
		}
		extendsHole = true
	}
	return holes
}

// definitelySkipped reports whether every instance has already claimed the hole's only slot and
// been refused for the hole's reason.
func (j *Job) definitelySkipped(h Hole) bool {
	switch asked := h.Last + j.jitter(); {
	case j.Now <= asked:
		return false
	case h.Why == Paused:
		return asked < h.Pause.Until
	case h.Why == Overlap:
		return h.Behind.EndedAt > asked || h.Behind.EndedAt == 0 && h.Behind.Slot == j.Newest && j.End > asked
	}
	return false
}

// grantedSlots returns the slots that ran, oldest first. Nothing is known before the slot from,
// because the history ends there or the job had a different schedule.
func grantedSlots(s core.Schedule, job *store.JobState, attempts []store.Attempt) (ran []int64, from int64) {
	ran, from = []int64{job.Newest}, job.Newest
	for _, a := range attempts {
		if a.EndedAt == 0 { // an unfinished run may be older than the retained history
			ran = append(ran, a.Slot)
			continue
		}
		ran, from = append(ran, a.Slot), min(from, a.Slot)
		if !a.ByHand && s.Prev(store.Time(a.Slot)).UnixMilli() != a.Slot {
			break
		}
	}
	slices.Sort(ran)
	return slices.Compact(ran), from
}

// scheduleConfirmedFrom returns the first slot that ran directly after its predecessor in s. From
// that slot on, the job cannot have had a sparser schedule.
func scheduleConfirmedFrom(s core.Schedule, ran []int64) int64 {
	for i := 1; i < len(ran); i++ {
		if s.Next(store.Time(ran[i-1])).UnixMilli() == ran[i] {
			return ran[i]
		}
	}
	return store.MaxSlot
}

// explain returns the hole for one slot that did not run.
func (j *Job) explain(slot int64, attempts []store.Attempt, lease bool) Hole {
	h := Hole{Why: Missed, First: slot, Last: slot, Slots: 1}
	if p, paused := j.pauseOver(slot); paused {
		h.Why, h.Pause = Paused, p
		return h
	}
	if !lease || j.Overlap == store.OverlapAllow {
		return h
	}
	asked := slot + j.jitter()
	for i, a := range attempts {
		end := a.EndedAt
		if end == 0 && a.Slot == j.Newest {
			end = j.End
		}
		switch {
		case a.StartedAt > asked && a.Slot < slot && a.Attempt > 1 && i == len(attempts)-1:
			h.Why = Unknown // an earlier attempt, which is not in the list, may have held the job
		case a.StartedAt > asked || end != 0 && end <= slot:
			continue
		case a.Status == store.StatusInterrupted && !a.HandedOver && i > 0 && attempts[i-1].StartedAt == end:
			h.Why = Unknown // the run's lease may have expired long before the next run closed it
		default:
			h.Why, h.Behind = Overlap, a
		}
		break
	}
	return h
}
