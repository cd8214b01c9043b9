package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// leastCPU returns the minimum CPU time per call of f over several rounds. Taking the minimum
// filters out temporary load from other processes.
func leastCPU(t *testing.T, calls int, f func()) (ns float64) {
	t.Helper()
	var rounds []float64
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); {
		before := cpuTime()
		for range calls {
			f()
		}
		rounds = append(rounds, float64(cpuTime()-before)/float64(calls))
	}
	if ns = budget.Least(rounds); ns == 0 {
		t.Skip("CPU time is not available on this system")
	}
	return ns
}

// TestBudgetMachine measures the CPU time of a tick, a lease renewal, and the rescheduling of a
// job.
func TestBudgetMachine(t *testing.T) {
	budget.Only(t)
	row := func(what string, most float64, calls int, f func()) {
		budget.Row(t, "core", what, leastCPU(t, calls, f), "ns", budget.AtMost(most), "CPU time, minimum over 8 s, no allocation")
		if n := testing.AllocsPerRun(1000, f); n != 0 {
			t.Errorf("%s allocates %v times; it must not", what, n)
		}
	}
	m, now := benchMachine(t, 100_000)
	row("machine step, nothing due of 100 000 jobs", 25, 500_000, func() {
		m.tick(now)
		m.nextTimeout(now)
	})
	row("machine step, a heartbeat due, sent and answered", 80, 200_000, heartbeatStep(t))
	for _, jobs := range []int{1000, 100_000} {
		row(fmt.Sprintf("reschedule, one of %d jobs", jobs), 500, 200_000, rescheduleStep(t, jobs))
	}
}

// TestBudgetHundredThousandJobs measures the heap, goroutines, time to add, and idle cost of
// 100,000 jobs.
func TestBudgetHundredThousandJobs(t *testing.T) {
	budget.Only(t)
	many := holdMany(t)
	const idle = 5 * time.Second
	time.Sleep(2 * time.Second) // let the one-time check for missed slots end
	before := cpuTime()
	time.Sleep(idle)
	share := 100 * float64(cpuTime()-before) / float64(idle)
	many.stop()
	budget.Row(t, "core", "100 000 jobs: heap", float64(many.heap)/(1<<20), "MB", budget.AtMost(30), fmt.Sprintf("%d bytes per job", many.heap/manyJobs))
	budget.Row(t, "core", "100 000 jobs: goroutines while they wait", float64(many.goroutines), "", budget.AtMost(10), "of the scheduler itself")
	budget.Row(t, "core", "100 000 jobs: to add all", many.added.Seconds(), "s", budget.AtMost(1), "CPU time, including the first sweep")
	budget.Row(t, "core", "100 000 jobs: idle", share, "% CPU", budget.AtMost(1), fmt.Sprintf("over %v", idle))
}
