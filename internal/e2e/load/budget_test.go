package load

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// budgetRuns is the number of jobs, and so of runs per slot, in TestBudgetInstances.
const budgetRuns = 1000

// TestBudgetInstances compares the server's CPU time per run with 30 instances and with 3.
func TestBudgetInstances(t *testing.T) {
	budget.Only(t)
	for _, tt := range []struct {
		backend  string
		maxRatio float64
	}{
		{"postgres", 6}, // 30 reads of a job alone cost PostgreSQL as much as a whole run with 3 instances
		{"redis", 2},
	} {
		t.Run(tt.backend, func(t *testing.T) {
			var few, many usage
			t.Run("3", func(t *testing.T) { few = secondSlotUsage(t, tt.backend, 3) })
			t.Run("30", func(t *testing.T) { many = secondSlotUsage(t, tt.backend, 30) })
			if few.server == 0 || many.server == 0 { // a measurement failed or was skipped
				return
			}
			budget.Row(t, tt.backend, "server CPU time per run, 30 instances against 3", float64(many.server)/float64(few.server), "×", budget.AtMost(tt.maxRatio),
				fmt.Sprintf("%d µs against %d µs; 1,000 jobs, default timing", many.server.Microseconds()/budgetRuns, few.server.Microseconds()/budgetRuns))
			budget.Row(t, tt.backend, "claims per run, 30 instances", float64(many.calls["claim"])/budgetRuns, "", budget.AtMost(5),
				fmt.Sprintf("%d claims and %d reads of a job for 1,000 runs", many.calls["claim"], many.calls["job read"]))
		})
	}
}

// secondSlotUsage runs the jobs on a new server and returns the usage of their second slot. The
// measurement covers a whole gap, so it includes the polls of the standbys.
func secondSlotUsage(t *testing.T, backend string, instances int) usage {
	const gap = 8 * time.Second // the shortest gap with the default jitter of 2 s
	s := newServer(t, backend)
	first := time.Now().Add(2*time.Second + time.Duration(instances)*300*time.Millisecond)
	cfg := hostConfig{Plugin: s.plugin, Jobs: budgetRuns, Slots: hostprog.Series{First: first.UnixMilli(), Every: gap, Count: 2}, Takes: time.Second}
	f := launch(t, "", slices.Repeat([]hostConfig{cfg}, instances)...)
	usageAfter := func(slots int) usage {
		time.Sleep(time.Until(first.Add(time.Duration(slots)*gap - time.Second)))
		f.refreshReports(t)
		if n := f.sum(func(c *counts) int { return c.Recorded }); n != slots*budgetRuns {
			t.Fatalf("%d runs were recorded after %d slots, want %d; use an idle machine", n, slots, slots*budgetRuns)
		}
		return f.readUsage(t, s)
	}
	before := usageAfter(1)
	used := usageAfter(2).since(before)
	t.Log(used.format(budgetRuns))
	f.end(t)
	return used
}
