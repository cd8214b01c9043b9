package checks

import (
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// randomSchedules are the jobs of clock/ahead whose slots have random intervals. Which gaps a store
// must keep depends on those intervals, so the model decides which slots must be granted.
type randomSchedules []*randomSchedule

type randomSchedule struct {
	name        string
	historySize int
	past, ahead []time.Duration // the intervals between the slots before and during the clock's error
	granted     []int64
	model       model.Job
}

func drawSchedules(r *kit.Run) (all randomSchedules) {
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

		all = append(all, &randomSchedule{
			name:        r.Job(fmt.Sprint("random ", i)),
			historySize: pick(r, 1, 2, 100),
			past:        draw(pastCounts[i%4]),
			ahead:       draw(aheadCounts[i/4]),
		})
	}
	return all
}

// runPast runs each job's slots up to the store's current time.
func (all randomSchedules) runPast(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(all), func(i int) {
		s := all[i]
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
func (all randomSchedules) runAhead(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(all), func(i int) {
		s := all[i]
		slot := now
		s.run(r, c, slot)
		for _, d := range s.ahead {
			slot += d.Milliseconds()
			s.run(r, c, slot)
		}
	})
}

// runCorrected runs current slots, and then claims the slots that were granted last again.
func (all randomSchedules) runCorrected(r *kit.Run, c *kit.Client) {
	now := storeNow(r, c)
	r.Parallel(len(all), func(i int) {
		s := all[i]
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

// run claims a slot, finishes the run if it is granted, and reports whether the model granted it. A
// store may keep more gaps than the model, and so grant more.
func (s *randomSchedule) run(r *kit.Run, c *kit.Client, slot int64) bool {
	req := with(r.Ask(s.name, 0, "a"), at(slot), keeping(s.historySize))
	got := kit.Grant{Claimed: c.Claim(req), Req: req}
	want, _ := s.model.Claim(got.Now, req) // only a reused claim id is an error

	won := got.Verdict == store.VerdictWon
	due := want.Verdict == store.VerdictWon
	switch {
	case won && slices.Contains(s.granted, slot):
		r.Fatalf("slot %d of job %+q was granted twice; its slots in the order of their grants: %d", slot, s.name, s.granted)
	case due && !won:
		r.Fatalf("slot %d of job %+q lies in a gap that the store must keep: want won, got %v; "+
			"its slots in the order of their grants: %d",
			slot, s.name, got.Verdict, s.granted)
	}

	if won {
		s.granted = append(s.granted, slot)
		c.Record(got, store.OutcomeSuccess, "")
	}

	if due {
		finish := got.End(store.OutcomeSuccess, "")
		finish.Token = want.Token
		s.model.Finish(got.Now, finish)
	}
	return due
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
