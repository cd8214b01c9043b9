package main

import (
	"cmp"
	"slices"
	"time"
)

// counts summarizes the runs of the measured slots.
type counts struct {
	runs    int           // handlers that were started, without retries
	retries int           // handlers that were started again after a failure
	busiest int           // handlers started on the busiest instance of each slot
	once    int           // (job, slot) that ran once
	more    int           // (job, slot) that ran several times
	lost    int           // (job, slot) that did not run
	median  time.Duration // delay from the slot to its first start
	p99     time.Duration
	longest time.Duration
}

// count summarizes the starts of in's jobs for the slots from first until just before end. Jobs share a
// slot if they are due in the same second. If the scheduler does not report the slot of a start, the
// start is attributed to the job's most recent slot. A retry counts if it started in the measured time.
func count(starts []start, in instance, first, end time.Time) (c counts) {
	type run struct {
		job  int
		slot int64
	}
	type share struct {
		instance int
		slot     int64
	}
	startCounts := map[run]int{}
	firstDelays := map[run]time.Duration{}
	shares := map[share]int{}  // starts of each instance in each slot
	busiest := map[int64]int{} // by slot, the largest share
	isMeasured := func(t time.Time) bool { return !t.Before(first) && t.Before(end) }

	for _, s := range starts {
		at := time.UnixMicro(s.At)
		if s.IsRetry {
			if isMeasured(at) {
				c.retries++
			}
			continue
		}

		slot := in.slot(s.Job, time.UnixMicro(cmp.Or(s.Slot, s.At)))
		if !isMeasured(slot) {
			continue
		}

		c.runs++
		r := run{job: s.Job, slot: slot.Unix()}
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
	c.lost = in.runsDue(first, end) - len(startCounts)

	if len(delays) == 0 {
		return c
	}

	slices.Sort(delays)
	c.median = delays[len(delays)/2]
	c.p99 = delays[len(delays)*99/100]
	c.longest = delays[len(delays)-1]
	return c
}
