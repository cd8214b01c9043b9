package main

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

// The timeline of a slowdown. Times are relative to the first measured slot, whose index is 0.
const (
	quotaLead      = time.Second // how long before a slot the quota is lowered
	slotsBefore    = 5           // measured before the slowdown
	slowdownLength = 30 * time.Second
	slowdownStart  = slotsBefore*period - quotaLead
	slowdownEnd    = slowdownStart + slowdownLength
	firstSlotAfter = int(slowdownEnd/period) + 1

	// lastSlots is how many slots at the end must be complete for a fleet to count as recovered.
	lastSlots = 5
)

// recovery is the outcome of one slowdown.
type recovery struct {
	before, during, after []int         // for each slot, the number of jobs that started, however late
	duplicated            int           // (job, slot) that ran several times
	p99                   time.Duration // start delay in the slots after the slowdown
}

// measureSlowdown limits the server's CPU time, lowers the limit for slowdownLength, and counts the runs
// of each slot. It reads no counters from the server, because that would use up part of the quota.
func (t *trial) measureSlowdown(ctx context.Context) error {
	w := t.workload
	if minSlots := firstSlotAfter + lastSlots; w.slots < minSlots {
		return fmt.Errorf("-slots is %d; a slowdown needs at least %d", w.slots, minSlots)
	}

	quota, err := rig.QuotaOf(ctx, t.server.Container)
	if err != nil {
		return err
	}

	first := t.slotAfterWarmUp()
	for _, step := range []struct {
		at    time.Duration
		cores float64
	}{
		{-quotaLead, w.cores},
		{slowdownStart, w.slowCores},
		{slowdownEnd, w.cores},
	} {
		sleepUntil(ctx, first.Add(step.at))
		if err := quota.Set(ctx, step.cores); err != nil {
			return err
		}
	}

	// Wait one more period for late starts.
	sleepUntil(ctx, first.Add(time.Duration(w.slots+1)*period))
	starts, err := t.group.starts()
	if err != nil {
		return err
	}
	t.recoveries = []recovery{countRecovery(starts, w, first)}

	// The instances would take long to stop on a saturated server.
	return quota.Set(ctx, float64(runtime.NumCPU()))
}

// countRecovery summarizes the starts of w.slots slots, beginning with first.
func countRecovery(starts []start, w workload, first time.Time) recovery {
	countSlots := func(from, to int) counts {
		in := instance{Mix: mix{{Jobs: w.jobs, Period: period}}}
		return count(starts, in, first.Add(time.Duration(from)*period), first.Add(time.Duration(to)*period))
	}

	started := make([]int, w.slots)
	for slot := range started {
		started[slot] = w.jobs - countSlots(slot, slot+1).lost
	}

	return recovery{
		before:     started[:slotsBefore],
		during:     started[slotsBefore:firstSlotAfter],
		after:      started[firstSlotAfter:],
		duplicated: countSlots(0, w.slots).more,
		p99:        countSlots(firstSlotAfter, w.slots).p99,
	}
}

// completeAfter returns the time from the end of the slowdown to the slot from which all jobs started in
// every slot, and reports whether the fleet has recovered.
func (r recovery) completeAfter(jobs int) (delay time.Duration, ok bool) {
	from := len(r.after)
	for from > 0 && r.after[from-1] == jobs {
		from--
	}

	delay = time.Duration(firstSlotAfter+from)*period - slowdownEnd
	return delay, len(r.after)-from >= lastSlots
}
