package main

import (
	"slices"
	"time"
)

// counts summarizes the runs of the measured slots.
type counts struct {
	runs    int           // handlers that were started
	busiest int           // handlers started on the busiest instance of each slot
	once    int           // (job, slot) that ran once
	more    int           // (job, slot) that ran several times
	lost    int           // (job, slot) that did not run
	median  time.Duration // delay from the slot to its first start
	p99     time.Duration
	longest time.Duration
}

// count summarizes the starts of w.slots slots, beginning with first. If the scheduler does not
// report the slot of a start, the start is attributed to the most recent slot.
func count(starts []start, w workload, first time.Time) (c counts) {
	type run struct{ job, slot int }
	type share struct{ slot, instance int }
	startCounts := map[run]int{}
	firstDelays := map[run]time.Duration{}
	shares := map[share]int{}       // starts of each instance in each slot
	busiest := make([]int, w.slots) // by slot, the largest share

	for _, s := range starts {
		at := time.UnixMicro(s.At)
		slot := at.Truncate(w.period)
		if s.Slot != 0 {
			slot = time.UnixMicro(s.Slot)
		}
		r := run{job: s.Job, slot: int(slot.Sub(first) / w.period)}
		if slot.Before(first) || r.slot >= w.slots {
			continue
		}

		c.runs++
		own := share{slot: r.slot, instance: s.Instance}
		shares[own]++
		busiest[r.slot] = max(busiest[r.slot], shares[own])

		startCounts[r]++
		delay := at.Sub(slot)
		if earliest, ok := firstDelays[r]; !ok || delay < earliest {
			firstDelays[r] = delay
		}
	}

	for _, n := range busiest {
		c.busiest += n
	}

	var delays []time.Duration
	for r, n := range startCounts {
		delays = append(delays, firstDelays[r])
		if n == 1 {
			c.once++
		} else {
			c.more++
		}
	}
	c.lost = w.jobs*w.slots - len(startCounts)

	if len(delays) == 0 {
		return c
	}

	slices.Sort(delays)
	c.median = delays[len(delays)/2]
	c.p99 = delays[len(delays)*99/100]
	c.longest = delays[len(delays)-1]
	return c
}
