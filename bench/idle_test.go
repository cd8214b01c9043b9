package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// TestWatchingCostsACallPerHeartbeat checks that a standby instance makes one Unfinished call per
// heartbeat interval for all watched runs, and no other calls. It counts calls both in the host and
// on the server. A test in core checks the exact count in virtual time.
func TestWatchingCostsACallPerHeartbeat(t *testing.T) {
	const (
		beat  = 400 * time.Millisecond
		beats = 10
		runs  = 5
	)

	s := newServer(t, "redis")
	holder, client := s.openPlugin(t), s.connectRedis(t)
	countScripts := func() (n int) {
		stats := client.InfoMap(t.Context(), "commandstats").Item("Commandstats", "cmdstat_evalsha")
		_, err := fmt.Sscanf(stats, "calls=%d", &n)
		check(t, err)
		return n
	}

	// Another client holds a run of each job, so the instance starts as a standby for all of them.
	slot := time.Now().Add(-time.Second).UnixMilli()
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   runs,
		Slots:  hostprog.Series{First: slot, Every: 24 * time.Hour, Count: 1},
		Timing: core.Timing{Heartbeat: beat, CatchUp: core.Disabled},
	}
	for i := range runs {
		a, err := holder.Claim(context.Background(), store.ClaimRequest{
			Job: burstJob(i), Slot: slot, ID: store.NewClaimID(), Instance: "another", Reason: store.ReasonScheduled,
			Lease: time.Hour, MaxEarly: time.Second, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10,
		})
		if err != nil || a.Verdict != store.VerdictWon {
			t.Fatalf("Claim = %v, %v; want %v", a.Verdict, err, store.VerdictWon)
		}
	}

	f := launch(t, "", cfg)
	recalls := func() int { return f.sum("unfinished") }
	f.waitFor(t, "the second Unfinished call", time.Minute, func() bool { return recalls() >= 2 })

	begin := time.Now() // before the baseline report, because reading the server's counters takes time
	before := f.readUsage(t, s)
	scriptsBefore := countScripts()

	first := recalls()
	f.waitFor(t, "ten more Unfinished calls", time.Minute, func() bool { return recalls() >= first+beats })
	scripts := countScripts() - scriptsBefore
	used := f.usageSince(t, s, before)
	took := time.Since(begin)

	// Calls are at least one heartbeat interval apart, so n calls span at least n-1 intervals.
	if n := used.counts["unfinished"]; took < time.Duration(n-1)*beat {
		t.Errorf("%d calls in %v; want at most one every %v", n, took, beat)
	}

	// Control records and the state of jobs are also read by an instance that watches nothing.
	for _, verb := range []string{"claim", "heartbeat", "finish", "history"} {
		if n := used.counts[verb]; n > 0 {
			t.Errorf("%d calls of %s; want none from a standby instance", n, verb)
		}
	}

	// Each call runs one script to list the runs and one per job with a run. The server's count may
	// include one more call than the host's.
	n := used.counts["unfinished"]
	other := used.counts["control read"] + used.counts["control write"] + used.counts["job read"]
	maxScripts := (n+1)*(1+runs) + other
	if scripts < n || scripts > maxScripts {
		t.Errorf("%d calls were %d scripts on the server; want %d to %d", n, scripts, n, maxScripts)
	}

	t.Logf("%d calls in %v: %d scripts", n, took.Round(time.Millisecond), scripts)
	f.end()
}

// TestIdle checks that an instance with 100,000 jobs that are not due only polls the store.
func TestIdle(t *testing.T) {
	const (
		idleJobs = 100_000
		idle     = 10 * time.Second
		lease    = 10 * time.Second // a third of the default, so that the measurement includes one sweep
	)

	s := newServer(t, "sqlite")
	far := time.Now().Add(1000 * 24 * time.Hour).UnixMilli()
	f := launch(t, "", hostConfig{
		Plugin: s.plugin,
		Jobs:   idleJobs,
		Slots:  hostprog.Series{First: far, Every: time.Hour, Count: 1},
		Timing: core.Timing{Lease: lease},
	})
	f.waitFor(t, "the first sweep and the registration of the jobs", 2*time.Minute, func() bool {
		return f.sum("unfinished") > 0 &&
			f.sum("control write") >= idleJobs
	})
	time.Sleep(2 * time.Second) // let the garbage collector clean up after adding the jobs

	before := f.readUsage(t, s)
	time.Sleep(idle)
	used := f.usageSince(t, s, before)
	f.end()

	if used.counts["unfinished"] != 1 {
		t.Errorf("%d Unfinished calls during one lease, want 1 sweep", used.counts["unfinished"])
	}
	atMost(t, "percent of one core, with the plugin", 100*float64(used.instances)/float64(idle), 1)
}
