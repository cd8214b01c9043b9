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
}

const (
	// MaxSlots limits how many slots of a job are examined, newest first. Without a limit, an
	// abandoned job that was due every second would take too long.
	MaxSlots = 2000
	// claimWindow is how long a slot can still be claimed with core's defaults, in milliseconds:
	// MaxLate plus the clock tolerance.
	claimWindow = int64(time.Minute/time.Millisecond) + int64(store.LateTolerance/time.Millisecond)
	// jitter is core's default for the longest delay between a slot and its claim, in milliseconds.
	jitter = 2000
)

// Holes returns the slots that did not run, newest first, as far back as attempts reaches. s is the
// schedule of the last run, and attempts must be sorted newest first.
func Holes(s core.Schedule, job *store.JobState, attempts []store.Attempt, lease bool, now int64) (holes []Hole) {
	if !job.Granted {
		return nil
	}
	ran, from := grantedSlots(s, job, attempts)
	proven := scheduleConfirmedFrom(s, ran)
	extendsHole := false // the slot examined just before this one is part of the last entry in holes
	at := s.Prev(store.Time(now))
	for range MaxSlots {
		slot := at.UnixMilli()
		if at.IsZero() || slot <= from {
			break
		}
		at = s.Prev(at.Add(-time.Millisecond))
		why, behind := skipReason(slot, job, attempts, lease)
		if _, found := slices.BinarySearch(ran, slot); found || slot > job.Newest && now-slot < claimWindow && !definitelySkipped(slot, why, behind, job, now) {
			extendsHole = false
			continue
		}
		if why == Missed && slot < job.Newest && slot < proven {
			why = Unknown
		}
		if i := len(holes) - 1; extendsHole && holes[i].Why == why {
			holes[i].First = slot
			holes[i].Slots++
		} else {
			holes = append(holes, Hole{why, slot, slot, 1, behind})
		}
		extendsHole = true
	}
	return holes
}

// definitelySkipped reports whether every instance has already claimed the slot and been refused
// for the given reason.
func definitelySkipped(slot int64, why string, behind store.Attempt, job *store.JobState, now int64) bool {
	switch asked := slot + jitter; {
	case now <= asked:
		return false
	case why == Paused:
		return asked < job.Pause.Until
	case why == Overlap:
		return behind.EndedAt > asked || behind.EndedAt == 0 && behind.Slot == job.Newest && job.End > asked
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

// skipReason returns why a slot did not run. For Overlap, behind is the run that blocked it.
func skipReason(slot int64, job *store.JobState, attempts []store.Attempt, lease bool) (why string, behind store.Attempt) {
	if p := job.Pause; p.Until != 0 && p.From-jitter <= slot && slot < p.Until {
		return Paused, behind
	}
	if !lease || job.Overlap == store.OverlapAllow {
		return Missed, behind
	}
	for i, a := range attempts {
		end := a.EndedAt
		if end == 0 && a.Slot == job.Newest {
			end = job.End
		}
		if a.StartedAt > slot+jitter || end != 0 && end <= slot {
			continue
		}
		// The run's lease may have expired long before the next run closed it.
		if a.Status == store.StatusInterrupted && !a.HandedOver && i > 0 && attempts[i-1].StartedAt == end {
			return Unknown, behind
		}
		return Overlap, a
	}
	return Missed, behind
}
