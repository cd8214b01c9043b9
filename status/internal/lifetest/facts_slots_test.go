package lifetest

import (
	"cmp"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// slot is a time at which the job was due, and what has become of it.
type slot struct {
	at     time.Time
	next   time.Time // by the same schedule; zero for a one-off job
	isSure bool      // every version of the job has had the slot ever since, and the job was not forgotten

	wasForgotten bool // at the slot's time

	// The slot is certainly young enough to start until owedUntil, and too old after possibleUntil.
	owedUntil, possibleUntil time.Time

	call       *call     // the first call that the schedule started for the slot, or nil
	followedAt time.Time // when a run of this slot, of a newer one or of a manual slot first started
	repeatedAt time.Time // when a repeat of any slot first started after this slot

	closedAt         time.Time
	mayBeClosed      bool
	wasShownAsMissed bool

	circumstances *circumstances // cached once they can no longer change
}

// circumstances describes the moment of a slot. A fact that begins or ends within the margin is
// possible, but not certain.
type circumstances struct {
	isPaused, mayBePaused bool
	isHeld, mayBeHeld     bool // another run had a lease
}

func (s *slot) recurs() bool { return !s.next.IsZero() }

// recordSlots records the slots up to t, which are all at full minutes.
func (f *facts) recordSlots(t time.Time) {
	for minute := f.slotsUntil.Add(time.Minute); !minute.After(t); minute = minute.Add(time.Minute) {
		f.slotsUntil = minute
		isSure := !f.isForgotten && (!f.isMixed || haveSameSlots(f.job, f.edited))
		switch {
		case hasSlot(f.job, minute):
			f.addSlot(f.job, minute, isSure)
		case f.isMixed && hasSlot(f.edited, minute):
			f.addSlot(f.edited, minute, false)
		}
	}
}

func (f *facts) addSlot(job core.Job, at time.Time, isSure bool) {
	s := &slot{at: at, next: job.Schedule.Next(at), isSure: isSure, wasForgotten: f.isForgotten}
	s.owedUntil = at.Add(f.catchUp(s) - margin)
	s.possibleUntil = at.Add(max(f.catchUp(s), maxLate+10*time.Second) + margin)

	// "Slots are not queued: only the newest past slot of a job can run."
	if s.recurs() {
		s.owedUntil = earliest(s.owedUntil, s.next.Add(-margin))
		if isSure && hasSlot(job, s.next) {
			s.possibleUntil = earliest(s.possibleUntil, s.next.Add(margin))
		}
	}
	f.slots = append(f.slots, s)
	slices.SortStableFunc(f.slots, func(a, b *slot) int { return a.at.Compare(b.at) })
}

// catchUp follows "Catch up an overdue slot" in docs/guides/missed-runs-and-overlap.md.
func (f *facts) catchUp(s *slot) time.Duration {
	switch timing := f.job.Timing; {
	case f.isClaimOnly || timing.CatchUp == core.Disabled:
		return maxLate
	case timing.CatchUp != 0:
		return timing.CatchUp
	case timing.MaxAttempts == 1:
		return 5 * time.Minute
	case !s.recurs():
		return 7 * 24 * time.Hour
	}
	return min(max(s.next.Sub(s.at)/12, 5*time.Minute), 2*time.Hour)
}

// recordPastOneOff records the slot of a one-off job that is deployed after its time.
func (f *facts) recordPastOneOff(at time.Time) {
	if f.findSlot(at) == nil {
		f.addSlot(f.edited, at, false)
	}

	s := f.findSlot(at)
	s.next = time.Time{}
	s.possibleUntil = at.Add(f.catchUp(s) + maxLate)
	s.wasForgotten = false
	if s.call == nil {
		s.followedAt = time.Time{}
		s.circumstances = &circumstances{mayBePaused: true, mayBeHeld: true}
	}
}

// recordChange records that the job gets other slots, or is forgotten. Its past slots need not count then.
func (f *facts) recordChange() {
	f.changes = append(f.changes, around(time.Now(), margin))
	for _, s := range f.slots {
		s.isSure = false
	}
}

// recordNewRun records the first call of a scheduled or manual run.
func (f *facts) recordNewRun(c *call) {
	if s := f.findSlot(c.ScheduledAt); s != nil && !c.Manual {
		s.call = cmp.Or(s.call, c)
	}

	for _, s := range slices.Backward(f.slots) {
		switch {
		case c.Rerun && !s.at.Equal(c.ScheduledAt):
			s.repeatedAt = cmp.Or(s.repeatedAt, c.start)
		case !s.at.After(c.ScheduledAt):
			s.followedAt = cmp.Or(s.followedAt, c.start)
		}
	}
}

// findSlot returns the slot at t, or nil.
func (f *facts) findSlot(t time.Time) *slot {
	i, found := slices.BinarySearchFunc(f.slots, t, func(s *slot, t time.Time) int { return s.at.Compare(t) })
	if !found {
		return nil
	}
	return f.slots[i]
}

// lastSlot returns the newest slot, or nil.
func (f *facts) lastSlot() *slot {
	if len(f.slots) == 0 {
		return nil
	}
	return f.slots[len(f.slots)-1]
}

// circumstancesOf returns what was in the way of a slot that is older than the margin. A one-off job is
// only delayed by a pause of all jobs, or by another run.
func (f *facts) circumstancesOf(s *slot) circumstances {
	if s.circumstances != nil {
		return *s.circumstances
	}

	moment := around(s.at, margin)
	mayRecur := s.recurs() || !s.isSure // in the job's other version
	c := circumstances{
		isPaused:    f.pauses.contain(moment) || (s.recurs() && f.allPauses.contain(moment)),
		mayBePaused: f.pauses.touch(moment) || (mayRecur && f.allPauses.touch(moment)),
	}
	for _, other := range f.calls {
		if other == s.call || f.mayOverlap() || !mayRecur {
			continue
		}
		isStopped := !other.stoppedAt.IsZero() && other.stoppedAt.Before(moment.until)
		c.isHeld = c.isHeld || (s.recurs() && other.executing().contains(moment) && !other.wasCutOff(moment) && !isStopped)
		c.mayBeHeld = c.mayBeHeld || other.possibleLease().touches(moment)
	}

	if isOlder(s.at, margin) {
		s.circumstances = &c
	}
	return c
}

// isSkipped reports whether a pause or another run certainly was in the slot's way.
func (c circumstances) isSkipped() bool    { return c.isPaused || c.isHeld }
func (c circumstances) mayBeSkipped() bool { return c.mayBePaused || c.mayBeHeld }
