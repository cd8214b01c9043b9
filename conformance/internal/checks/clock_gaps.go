package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// randomSchedules are the jobs of clock/ahead whose slots have random intervals.
//
// A gap is the time between two granted slots. After a clock that was ahead is corrected, the current
// slots lie in a gap, and the store must still grant them (R-CLOCK-1). Which gaps a store must keep
// depends on the intervals, so the model decides which slots must be granted.
type randomSchedules []*randomSchedule

type randomSchedule struct {
	name        string
	mustRecover bool // false if the store may refuse a slot in a gap
	historySize int
	past, ahead []time.Duration // the intervals between the slots before and during the clock's error
	granted     []int64
	model       model.Job
}

func drawSchedules(r *kit.Run, mustRecover bool) (schedules randomSchedules) {
	// There is one schedule for each combination of these numbers of intervals.
	pastCounts := []int{0, 1, 4, 24}
	aheadCounts := []int{0, 1, 3, 6}
	choices := []time.Duration{time.Minute, 10 * time.Minute, time.Hour, 15 * time.Hour}

	for i := range 16 {
		intervals := []time.Duration{pick(r, choices...), pick(r, choices...), pick(r, choices...)}
		intervals = intervals[:1+r.IntN(3)]
		draw := func(n int) (drawn []time.Duration) {
			for range n {
				drawn = append(drawn, pick(r, intervals...))
			}
			return drawn
		}

		schedules = append(schedules, &randomSchedule{
			name:        r.Job(fmt.Sprint("random ", i)),
			mustRecover: mustRecover,
			historySize: pick(r, 1, 2, 100),
			past:        draw(pastCounts[i%4]),
			ahead:       draw(aheadCounts[i/4]),
		})
	}
	return schedules
}

// runPast runs each job's slots up to the store's current time.
func (schedules randomSchedules) runPast(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(schedules), func(i int) {
		s := schedules[i]
		slot := now
		for _, d := range s.past {
			slot -= d.Milliseconds()
		}

		for _, d := range s.past {
			s.run(r, c, slot)
			slot += d.Milliseconds()
		}
	})
}

// runAhead runs each job's slots from the store's current time on.
func (schedules randomSchedules) runAhead(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(schedules), func(i int) {
		s := schedules[i]
		slot := now
		s.run(r, c, slot)
		for _, d := range s.ahead {
			slot += d.Milliseconds()
			s.run(r, c, slot)
		}
	})
}

// runCorrected runs current slots, and then claims the slots that were granted last again.
func (schedules randomSchedules) runCorrected(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(schedules), func(i int) {
		s := schedules[i]
		for _, later := range []time.Duration{0, time.Minute, 2 * time.Minute} {
			if !s.run(r, c, now+later.Milliseconds()) {
				break
			}
			s.wantLastRunKept(r, c)
		}

		for _, slot := range s.granted[max(0, len(s.granted)-12):] {
			s.run(r, c, slot)
		}
	})
}

// run claims a slot, finishes the run if it is granted, and reports whether both the store and the
// model granted it. A store may keep more gaps than the model, and so grant more.
func (s *randomSchedule) run(r *kit.Run, c *kit.Client, slot int64) bool {
	req := with(r.Ask(s.name, 0, "a"), at(slot), keeping(s.historySize))
	got := kit.Grant{Claimed: c.Claim(req), Req: req}
	want, _ := s.model.Claim(got.Now, req) // only a reused claim id is an error

	won := got.Verdict == store.VerdictWon
	modelGrants := want.Verdict == store.VerdictWon
	isInGap := len(s.granted) > 0 && slot < slices.Max(s.granted)
	mayRefuse := isInGap && !s.mustRecover
	switch {
	case won && slices.Contains(s.granted, slot):
		r.Fatalf("slot %d of job %+q was granted twice; its slots in the order of their grants: %d", slot, s.name, s.granted)
	case modelGrants && !won && !mayRefuse:
		r.Fatalf("slot %d of job %+q lies in a gap that the store must keep: want won, got %v; "+
			"its slots in the order of their grants: %d",
			slot, s.name, got.Verdict, s.granted)
	}

	if won {
		s.granted = append(s.granted, slot)
		c.Record(got, store.OutcomeSuccess, "")
	}

	if modelGrants {
		finish := got.End(store.OutcomeSuccess, "")
		finish.Token = want.Token
		s.model.Finish(got.Now, finish)
	}
	return modelGrants && won
}

// wantLastRunKept fails if the run that was granted last was trimmed in favour of future slots.
func (s *randomSchedule) wantLastRunKept(r *kit.Run, c *kit.Client) {
	last := s.granted[len(s.granted)-1]
	history := c.History(s.name)
	isKept := slices.ContainsFunc(history, func(a store.Attempt) bool { return a.Slot == last })
	if !isKept {
		r.Fatalf("after the clock went back, history must be trimmed lowest token first, "+
			"but slot %d of job %+q, which was granted last, is missing from %+v",
			last, s.name, history)
	}
}
