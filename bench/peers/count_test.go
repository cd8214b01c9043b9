package main

import (
	"testing"
	"time"
)

func TestCount(t *testing.T) {
	first := time.Unix(1_800_000_000, 0)
	at := func(instance, job int, after time.Duration) start {
		return start{Instance: instance, Job: job, At: first.Add(after).UnixMicro()}
	}
	forSlot := func(job int, after, slot time.Duration) start {
		s := at(0, job, after)
		s.Slot = first.Add(slot).UnixMicro()
		return s
	}

	// Six runs are due: three jobs, at 0 ms and at 4,000 ms.
	const ms = time.Millisecond
	in := instance{Mix: mix{{Jobs: 3, Period: 4 * time.Second}}}

	for _, c := range []struct {
		name   string
		starts []start
		want   counts
	}{
		{"nothing ran", nil, counts{lost: 6}},
		{"each once, of two slots", []start{
			at(0, 0, 1*ms), at(1, 1, 2*ms), at(1, 2, 3*ms),
			at(2, 0, 4001*ms), at(1, 1, 4002*ms), at(0, 2, 4009*ms),
		}, counts{runs: 6, busiest: 3, once: 6, median: 2 * ms, p99: 9 * ms, longest: 9 * ms}},
		{"each slot has its own busiest instance", []start{at(0, 0, 1*ms), at(0, 1, 1*ms), at(1, 0, 4001*ms), at(1, 1, 4001*ms)},
			counts{runs: 4, busiest: 4, once: 4, lost: 2, median: 1 * ms, p99: 1 * ms, longest: 1 * ms}},
		{"twice: the first start counts, in any order of reporting", []start{
			at(0, 0, 60*ms), at(1, 0, 10*ms), at(2, 0, 30*ms), at(0, 1, 5*ms),
		}, counts{runs: 4, busiest: 2, once: 1, more: 1, lost: 4, median: 10 * ms, p99: 10 * ms, longest: 10 * ms}},
		{"outside of the measured slots", []start{at(0, 0, -1*ms), at(0, 0, 8*time.Second), at(0, 1, 7999*ms)},
			counts{runs: 1, busiest: 1, once: 1, lost: 5, median: 3999 * ms, p99: 3999 * ms, longest: 3999 * ms}},
		{"explicit slots: late, early, and outside the measured range", []start{
			forSlot(0, 4500*ms, 0),
			forSlot(1, -1*ms, 0),
			forSlot(2, 1*ms, -4000*ms),
			forSlot(2, 1*ms, 8000*ms),
		}, counts{runs: 2, busiest: 2, once: 2, lost: 4, median: 4500 * ms, p99: 4500 * ms, longest: 4500 * ms}},
	} {
		if got := count(c.starts, in, first, first.Add(8*time.Second)); got != c.want {
			t.Errorf("%s: %+v; want %+v", c.name, got, c.want)
		}
	}
}

func TestCountOfSpreadJobs(t *testing.T) {
	// Two jobs are due in each second, and each second's jobs run on one instance. The hourly jobs are due
	// in the minutes 0 and 30, which are not measured.
	in := instance{Mix: mix{{Jobs: 120, Period: time.Minute, Spread: true}, {Jobs: 2, Period: time.Hour, Spread: true}}}
	hour := time.Unix(1_800_000_000, 0)
	first := hour.Add(20500 * time.Millisecond)
	const delay = 700 * time.Millisecond

	var starts []start
	for second := range 180 {
		slot := hour.Add(time.Duration(second) * time.Second)
		for job := range 2 {
			starts = append(starts, start{Instance: second % 3, Job: second%60*2 + job, Slot: slot.UnixMicro(), At: slot.Add(delay).UnixMicro()})
		}
	}
	starts[100].IsRetry = true

	got := count(starts, in, first, first.Add(2*time.Minute))
	if want := (counts{runs: 239, retries: 1, busiest: 239, once: 239, lost: 1, median: delay, p99: delay, longest: delay}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestQuantiles(t *testing.T) {
	first := time.Unix(1_800_000_000, 0)
	var starts []start
	for job := range 1000 {
		starts = append(starts, start{Job: job, At: first.Add(time.Duration(job) * time.Millisecond).UnixMicro()})
	}
	got := count(starts, instance{Mix: mix{{Jobs: 1000, Period: period}}}, first, first.Add(period))
	if got.median != 500*time.Millisecond || got.p99 != 990*time.Millisecond || got.longest != 999*time.Millisecond {
		t.Errorf("median %v, p99 %v, longest %v; want 500ms, 990ms, 999ms", got.median, got.p99, got.longest)
	}
}
