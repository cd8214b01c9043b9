package load

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestWatchingCostsACallPerHeartbeat checks that a standby instance makes one Unfinished call per
// heartbeat interval for all watched runs, and no other calls. It counts calls both in the host and
// on the server. A test in core checks the exact count in virtual time.
func TestWatchingCostsACallPerHeartbeat(t *testing.T) {
	if testing.Short() {
		t.Skip("takes ten heartbeats and a server")
	}
	t.Parallel()
	const (
		beat  = 400 * time.Millisecond
		beats = 10
		runs  = 5
	)
	s := newServer(t, "redis")
	holder, err := storekit.Open(t.Context(), storekit.Plugin{Name: s.plugin.Name, Config: s.plugin.Config, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer holder.Close()
	slot := time.Now().Add(-time.Second).UnixMilli()
	cfg := hostConfig{Plugin: s.plugin, Jobs: runs, Slots: hostprog.Series{First: slot, Every: 24 * time.Hour, Count: 1}, Timing: core.Timing{Heartbeat: beat, CatchUp: core.Disabled}}
	for i := range runs {
		a, err := holder.Claim(context.Background(), store.ClaimRequest{
			Job: burstJob(i), Slot: slot, ID: store.NewClaimID(), Instance: "another", Reason: store.ReasonScheduled,
			Lease: time.Hour, MaxEarly: time.Second, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10,
		})
		if err != nil || a.Verdict != store.VerdictWon {
			t.Fatalf("%v, %v", a.Verdict, err)
		}
	}
	f := launch(t, "", cfg)
	recalls := func() int { return f.sum(func(c *counts) int { return c.Calls["unfinished"] }) }
	f.waitFor(t, "the second Unfinished call", time.Minute, func() bool { return recalls() >= 2 })
	begin := time.Now() // before the baseline report, because reading the server's counters takes time
	f.refreshReports(t)
	before, first := f.readUsage(t, s), recalls()
	f.waitFor(t, "ten more Unfinished calls", time.Minute, func() bool { return recalls() >= first+beats })
	done, took := f.readUsage(t, s).since(before), time.Since(begin)
	// Calls are at least one heartbeat interval apart, so n calls span at least n-1 intervals.
	if n := done.calls["unfinished"]; took < time.Duration(n-1)*beat {
		t.Errorf("%d calls in %v; want at most one every %v", n, took, beat)
	}
	// Control records and the state of jobs are also read by an instance that watches nothing.
	for _, verb := range []string{"claim", "heartbeat", "finish", "history"} {
		if n := done.calls[verb]; n > 0 {
			t.Errorf("%d calls of %s; want none from a standby instance", n, verb)
		}
	}
	// Each call runs one script to list the runs and one per job with a run. The server's count may
	// include one more call than the host's.
	n := int64(done.calls["unfinished"])
	other := int64(done.calls["control read"] + done.calls["control write"] + done.calls["job read"])
	if scripts := done.ops["evalsha"].n; scripts < n || scripts > (n+1)*(1+runs)+other {
		t.Errorf("%d calls were %d scripts on the server; want up to %d", n, scripts, n*(1+runs))
	}
	t.Logf("%d calls in %v: %v", n, took.Round(time.Millisecond), done.ops)
	f.end(t)
}

// TestBudgetIdle measures the combined CPU use of a host and its plugin with 100,000 idle jobs.
func TestBudgetIdle(t *testing.T) {
	budget.Only(t)
	const (
		idleJobs = 100_000
		idle     = 10 * time.Second
		lease    = 10 * time.Second // a third of the default, so that the measurement includes one sweep
	)
	s := newServer(t, "sqlite")
	far := time.Now().Add(1000 * 24 * time.Hour).UnixMilli()
	f := launch(t, "", hostConfig{Plugin: s.plugin, Jobs: idleJobs, Slots: hostprog.Series{First: far, Every: time.Hour, Count: 1}, Timing: core.Timing{Lease: lease}})
	f.waitFor(t, "the first sweep and the registration of the jobs", 2*time.Minute, func() bool {
		return f.sum(func(c *counts) int { return c.Calls["unfinished"] }) > 0 &&
			f.sum(func(c *counts) int { return c.Calls["control write"] }) >= idleJobs
	})
	time.Sleep(2 * time.Second) // let the garbage collector clean up after adding the jobs
	f.refreshReports(t)
	before := f.readUsage(t, s)
	time.Sleep(idle)
	f.refreshReports(t)
	w := f.readUsage(t, s).since(before)
	f.end(t)
	if w.calls["unfinished"] != 1 {
		t.Errorf("%d Unfinished calls during one lease, want 1 sweep", w.calls["unfinished"])
	}
	most := w.host + w.plugin + 2*cpuStep // an upper bound, because both times are rounded down
	budget.Row(t, "load", "100 000 jobs that wait, host and plugin together, at most", 100*float64(most)/float64(idle), "% CPU", budget.AtMost(1),
		fmt.Sprintf("host %v, plugin %v in %v, in steps of %v", w.host, w.plugin, idle, cpuStep))
}
