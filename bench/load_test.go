package bench

import (
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// heldTiming is the timing of the long runs that stay active during the burst. Their lease is a
// fifth of the default, so if they survive the burst, runs with the default lease do too.
var heldTiming = core.Timing{Lease: 6 * time.Second, Heartbeat: time.Second}

// TestMinuteBoundary makes many jobs due at the same slot on three instances, and again when their
// records exist in the store. It checks that each job starts once, that none is skipped, and that no
// active run loses its lease. The published figures are those of the second slot.
func TestMinuteBoundary(t *testing.T) {
	t.Run("postgres-10k", func(t *testing.T) { runBoundary(t, "postgres", 10_000, 12*time.Second) })
	t.Run("redis-10k", func(t *testing.T) { runBoundary(t, "redis", 10_000, 12*time.Second) })
	t.Run("redis-100k", func(t *testing.T) { runBoundary(t, "redis", 100_000, time.Minute) })
}

func runBoundary(t *testing.T, backend string, jobs int, gap time.Duration) {
	const held = 30
	s := newServer(t, backend)
	lead := 8*time.Second + time.Duration(jobs)*100*time.Microsecond // to start the processes and add the jobs
	first := time.Now().Add(lead)
	cfg := hostConfig{
		Plugin:     s.plugin,
		Jobs:       jobs,
		Slots:      hostprog.Series{First: first.UnixMilli(), Every: gap, Count: 2},
		Takes:      time.Second,
		Held:       held,
		HeldSlots:  hostprog.Series{First: first.Add(-5 * time.Second).UnixMilli(), Every: time.Hour, Count: 1},
		HeldTiming: heldTiming,
	}
	f := launch(t, "", cfg, cfg, cfg)
	f.waitFor(t, "all long runs to start", lead, func() bool { return f.sum("held run") == held })

	for n, slot := range []time.Time{first, first.Add(gap)} {
		if time.Until(slot) < time.Second {
			t.Fatalf("the instances were not ready for slot %d; use an idle machine", n+1)
		}

		time.Sleep(time.Until(slot.Add(-time.Second)))
		before := f.readUsage(t, s)
		time.Sleep(time.Until(slot.Add(2 * time.Second))) // the default jitter
		f.waitFor(t, "all jobs to finish, with no calls in flight", 90*time.Second, func() bool {
			return f.sum("recorded") >= (n+1)*jobs && f.sum("in flight") == 0
		})

		used := f.usageSince(t, s, before)
		starts := f.starts(t, slot)
		if len(starts) != jobs {
			t.Fatalf("%d handlers started for %d jobs", len(starts), jobs)
		}
		t.Logf("slot %d: start delay: median %d ms, p99 %d ms; %s", n+1, starts[jobs/2], starts[jobs*99/100], used.perRun())
	}

	for counter, want := range map[string]int{
		"core.Lost": 0, "core.Unconfirmed": 0, "core.Skipped": 0, "core.EventsDropped": 0, "core.Succeeded": 2 * jobs,
		"takeover": 0, "held run cancelled": 0, "held run": held,
	} {
		if n := f.sum(counter); n != want {
			t.Errorf("%s: counted %d, want %d", counter, n, want)
		}
	}
	f.end()
}

// sharedJobs is the number of jobs, and so of runs per slot, in TestInstances.
const sharedJobs = 1000

// TestInstances compares the server's CPU time per run with 30 instances and with 3.
func TestInstances(t *testing.T) {
	for _, tt := range []struct {
		backend  string
		maxRatio float64
	}{
		{"postgres", 3}, // 30 reads of a job alone cost PostgreSQL as much as a whole run with 3 instances
		{"redis", 2},
	} {
		t.Run(tt.backend, func(t *testing.T) {
			var few, many usage
			t.Run("3", func(t *testing.T) { few = warmSlotUsage(t, tt.backend, 3) })
			t.Run("30", func(t *testing.T) { many = warmSlotUsage(t, tt.backend, 30) })
			if few.server == 0 || many.server == 0 { // a measurement failed or was skipped
				return
			}
			atMost(t, "server CPU time, 30 instances / 3", float64(many.server)/float64(few.server), tt.maxRatio)
			atMost(t, "claims per run with 30 instances", float64(many.counts["claim"])/sharedJobs, 5)
		})
	}
}

// warmSlotUsage runs the jobs on a new server and returns the usage of the slot after the
// warm-up. The measurement covers a whole gap, so it includes the polls of the standbys.
func warmSlotUsage(t *testing.T, backend string, instances int) usage {
	const gap = 8 * time.Second // the shortest gap with the default jitter of 2 s
	s := newServer(t, backend)
	first := time.Now().Add(2*time.Second + time.Duration(instances)*300*time.Millisecond)
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   sharedJobs,
		Slots:  hostprog.Series{First: first.UnixMilli(), Every: gap, Count: rig.WarmSlots + 1},
		Takes:  time.Second,
	}
	f := launch(t, "", slices.Repeat([]hostConfig{cfg}, instances)...)

	awaitSlots := func(slots int) {
		time.Sleep(time.Until(first.Add(time.Duration(slots)*gap - time.Second)))
		f.refreshReports(t)
		if n := f.sum("recorded"); n != slots*sharedJobs {
			t.Fatalf("%d runs were recorded after %d slots, want %d; use an idle machine", n, slots, slots*sharedJobs)
		}
	}

	awaitSlots(rig.WarmSlots)
	before := f.readUsage(t, s)
	awaitSlots(rig.WarmSlots + 1)
	used := f.usageSince(t, s, before)

	t.Log(used.perRun())
	f.end()
	return used
}
