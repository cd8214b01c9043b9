package machine

import (
	"math/rand/v2"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/core/store"
)

// This file adds a job that is rare enough for an extended catch-up, and a fault that covers its slot.

// simNightlySlot is how long after the start of a simulation the nightly job is due.
const simNightlySlot = 40 * time.Minute

// seedHasNightlyJob leaves out the seeds of testdata/simulations, whose plans must not change.
func seedHasNightlyJob(seed uint64) bool { return seed%17 == 14 || seed%23 == 11 || seed%25 == 4 }

// nightlySchedule has a slot every day, simNightlySlot after the time at which a simulation starts.
type nightlySchedule struct{ jobspec.Every }

const nightlyOffset = time.Duration(simEpoch) + simNightlySlot

func (s nightlySchedule) String() string { return "nightly" }

func (s nightlySchedule) Next(t time.Time) time.Time {
	return s.Every.Next(t.Add(-nightlyOffset)).Add(nightlyOffset)
}

func (s nightlySchedule) Prev(t time.Time) time.Time {
	return s.Every.Prev(t.Add(-nightlyOffset)).Add(nightlyOffset)
}

// addNightlyJob adds a job with the default CatchUp.
func (p *simPlan) addNightlyJob(r *rand.Rand) {
	j := p.job(r, "nightly")
	j.schedule = nightlySchedule{jobspec.Every(24 * time.Hour)}
	t := jobspec.Timing{
		Overlap:          j.timings[0].Overlap,
		MaxLate:          j.timings[0].MaxLate,
		MaxAttempts:      oneOf(r, 0, 0, 0, 1),
		NoCatchUpWhenNew: r.IntN(4) == 0,
	}
	j.timings = [2]jobspec.Timing{t, t}
	p.jobs = append(p.jobs, j)

	if p.kind == store.KindLease {
		p.faults = append(p.faults, simFaultRate{kind: "lost-night", every: time.Minute})
	}
}

// loseNight keeps all instances from running the nightly slot on time. It strikes once, when the slot is
// due within three minutes.
func loseNight(w *simWorld, r *rand.Rand) {
	l := w.store.ledgerOf("nightly")
	now := store.Time(w.store.now())
	if l.schedule.Next(now).Sub(now) > 3*time.Minute || w.store.down() || w.faults.hasLostNight {
		return
	}
	w.faults.hasLostNight = true

	length := between(r, 8*time.Minute, 50*time.Minute)
	switch r.IntN(3) {
	case 0:
		w.store.fail(oneOf(r, outageRefuses, outageSilent), length)
	case 1:
		for _, n := range w.nodes {
			n.crash()
			n.startIn(length + shortBiased(r, time.Minute))
		}
	default: // the job is taken out on purpose
		for _, n := range w.nodes {
			if n.proc != nil && !n.paused {
				n.proc.swap(l.no, length)
			}
		}
	}
}

// omittedSlot returns the newest slot of a recurring job at which the process had other jobs but not this
// one, or 0.
func (v *simJobView) omittedSlot() int64 {
	if slot := v.prev(v.since); slot > v.p.hasJobsSince && !v.isOneOff() {
		return slot
	}
	return 0
}
