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
	times := map[run]int{}
	type share struct{ slot, instance int }
	shares := map[share]int{}
	busiest := make([]int, w.slots)
	firsts := map[run]time.Duration{}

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

		times[r]++
		late := at.Sub(slot)
		if earliest, ok := firsts[r]; !ok || late < earliest {
			firsts[r] = late
		}
	}

	for _, n := range busiest {
		c.busiest += n
	}

	var lates []time.Duration
	for r, n := range times {
		lates = append(lates, firsts[r])
		if n == 1 {
			c.once++
		} else {
			c.more++
		}
	}
	c.lost = w.jobs*w.slots - len(times)

	if len(lates) == 0 {
		return c
	}

	slices.Sort(lates)
	c.median = lates[len(lates)/2]
	c.p99 = lates[len(lates)*99/100]
	c.longest = lates[len(lates)-1]
	return c
}
