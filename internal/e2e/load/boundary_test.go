package load

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/hostprog"
)

var (
	boundary = flag.Bool("boundary", false, "run the minute boundary test on -backend")
	takes    = flag.Duration("takes", time.Second, "minute boundary: how long a run lasts")
	jitter   = flag.Duration("jitter", 0, "minute boundary: the jobs' jitter; 0 for the default of 2s, -1ns for none")
	held     = flag.Int("held", 30, "minute boundary: number of long runs whose heartbeats add to the load")
	gap      = flag.Duration("gap", time.Minute, "minute boundary: from the first slot to the second")
	maxLate  = flag.Duration("max-late", 0, "minute boundary: the jobs' MaxLate; 0 for the default of a minute")
)

// heldTiming is the timing of the long runs that stay active during the burst. Their lease is a
// fifth of the default, so if they survive the burst, runs with the default lease do too.
var heldTiming = core.Timing{Lease: 6 * time.Second, Heartbeat: time.Second}

// TestMinuteBoundary makes many jobs due at the same slot on every instance, and again a minute
// later, when their records already exist in the store. It checks that each job starts once, that
// none is skipped, and that no active run loses its lease.
func TestMinuteBoundary(t *testing.T) {
	if !*boundary {
		t.Skip("benchmark that needs an idle machine; enable it with -boundary -backend=redis")
	}
	if *profiles != "" {
		if err := os.MkdirAll(*profiles, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	burst, _, err := core.CheckTiming(core.Timing{Jitter: *jitter, MaxLate: *maxLate}, *gap, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
	if err != nil {
		t.Fatal(err)
	}
	s := newServer(t, *backend)
	// Allow time to start the processes and to add the jobs, at about 100,000 jobs per second.
	lead := 8*time.Second + time.Duration(*jobs**instances)*20*time.Microsecond + time.Duration(*instances)*500*time.Millisecond
	first := time.Now().Add(lead)
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   *jobs, Slots: hostprog.Series{First: first.UnixMilli(), Every: *gap, Count: 2}, Takes: *takes, Timing: core.Timing{Jitter: *jitter, MaxLate: *maxLate},
		Held: *held, HeldSlots: hostprog.Series{First: first.Add(-5 * time.Second).UnixMilli(), Every: time.Hour, Count: 1}, HeldTiming: heldTiming,
	}
	f := launch(t, *profiles, slices.Repeat([]hostConfig{cfg}, *instances)...)
	f.waitFor(t, "all long runs to start", lead, func() bool {
		return f.sum(func(c *counts) int { return c.Holding }) == *held
	})
	if ready := time.Until(first); ready < time.Second {
		t.Fatalf("the instances were ready only %v before the slot; use fewer jobs or an idle machine", ready)
	}
	for n, when := range []string{"first slot, the jobs are new", "second slot"} {
		slot := first.Add(time.Duration(n) * *gap)
		if time.Until(slot) < 0 {
			t.Fatal("the previous slot took longer than the gap; increase -gap")
		}
		time.Sleep(time.Until(slot.Add(-time.Second)))
		f.refreshReports(t)
		before := f.readUsage(t, s)
		stopProfile := func() {}
		if *profiles != "" && n == 1 {
			stopProfile = profile(t, *profiles)
		}
		time.Sleep(time.Until(slot.Add(burst.Jitter)))
		f.waitFor(t, "all jobs to finish, with no calls in flight", burst.MaxLate+*takes+30*time.Second, func() bool {
			return f.sum(func(c *counts) int { return c.Recorded }) >= (n+1)**jobs && f.sum(func(c *counts) int { return c.InFlight }) == 0
		})
		settled := time.Since(slot)
		after := f.readUsage(t, s)
		stopProfile()
		t.Logf("%s: %d jobs, %d instances, jitter %v; %s", *backend, *jobs, *instances, burst.Jitter, when)
		f.logLatencies(t, slot, settled)
		t.Log(after.since(before).format(*jobs))
	}
	f.checkNoRunsLost(t)
	f.end(t)
}

// logLatencies logs the start delays of a slot's runs and the slowest store calls.
func (f fleet) logLatencies(t *testing.T, slot time.Time, settled time.Duration) {
	t.Helper()
	for i, m := range f {
		c := m.last.Counts
		t.Logf("instance %d so far: verdicts %v, calls %v, failed %v, refused %v, events %v", i+1, c.Verdicts, c.Calls, c.Failed, c.Refused, c.Events)
	}
	starts := f.starts(slot.UnixMilli())
	if len(starts) != *jobs {
		t.Fatalf("%d handlers started for %d jobs", len(starts), *jobs)
	}
	var lastWon time.Time
	for _, m := range f {
		if m.last.Counts.LastWon.After(lastWon) {
			lastWon = m.last.Counts.LastWon
		}
	}
	ms := func(i int) time.Duration { return time.Duration(starts[i]) * time.Millisecond }
	t.Logf("all claimed %v after the slot; started: median %v, p99 %v, the last %v; all ended and recorded after %v",
		lastWon.Sub(slot).Round(time.Millisecond), ms(*jobs/2), ms(*jobs*99/100), ms(*jobs-1), settled.Round(100*time.Millisecond))
	t.Logf("slowest call so far: claim %v, read of jobs %v, finish %v, recall %v, heartbeat %v (a lease of %v, renewed every %v)",
		f.slowest(func(c *counts) time.Duration { return c.SlowestClaim }).Round(time.Millisecond),
		f.slowest(func(c *counts) time.Duration { return c.SlowestRead }).Round(time.Millisecond),
		f.slowest(func(c *counts) time.Duration { return c.SlowestFinish }).Round(time.Millisecond),
		f.slowest(func(c *counts) time.Duration { return c.SlowestRecall }).Round(time.Millisecond),
		f.slowest(func(c *counts) time.Duration { return c.SlowestBeat }).Round(time.Millisecond), heldTiming.Lease, heldTiming.Heartbeat)
	t.Logf("so far: %d failed recalls, %d StoreFailed events",
		f.sum(func(c *counts) int { return c.Failed["unfinished"] }), f.sum(func(c *counts) int { return c.Events["StoreFailed"] }))
}

// checkNoRunsLost fails the test if the burst caused a run to be lost, skipped or taken over.
func (f fleet) checkNoRunsLost(t *testing.T) {
	t.Helper()
	for what, n := range map[string]int{
		"runs lost":            f.sum(func(c *counts) int { return c.Events["Lost"] }),
		"unconfirmed leases":   f.sum(func(c *counts) int { return c.Events["Unconfirmed"] }),
		"takeovers":            f.sum(func(c *counts) int { return c.Takeovers }),
		"slots skipped":        f.sum(func(c *counts) int { return c.Events["Skipped"] }),
		"held runs cancelled":  f.sum(func(c *counts) int { return c.Cancelled }),
		"EventsDropped events": f.sum(func(c *counts) int { return c.Events["EventsDropped"] }),
	} {
		if n != 0 {
			t.Errorf("%d %s, want 0", n, what)
		}
	}
	if n := f.sum(func(c *counts) int { return c.Holding }); n != *held {
		t.Errorf("%d long runs started, want %d", n, *held)
	}
}

// usage holds the CPU time and the call counts of all processes.
type usage struct {
	host, plugin, server time.Duration
	calls                map[string]int
	ops                  map[string]operation
}

// readUsage returns the totals so far. Call refreshReports first.
func (f fleet) readUsage(t *testing.T, s server) usage {
	t.Helper()
	w := usage{calls: map[string]int{}, ops: s.ops()}
	w.host, w.plugin = f.cpu(t)
	if s.cpu != nil {
		w.server = s.cpu()
	}
	for _, m := range f {
		for verb, n := range m.last.Counts.Calls {
			w.calls[verb] += n
		}
	}
	return w
}

// since returns the difference from an earlier reading.
func (w usage) since(before usage) usage {
	d := usage{w.host - before.host, w.plugin - before.plugin, w.server - before.server, map[string]int{}, map[string]operation{}}
	for verb, n := range w.calls {
		d.calls[verb] = n - before.calls[verb]
	}
	for name, o := range w.ops {
		if b := before.ops[name]; o.n > b.n {
			d.ops[name] = operation{o.n - b.n, o.took - b.took}
		}
	}
	return d
}

// format describes the usage, averaged over the given number of runs.
func (w usage) format(runs int) string {
	var b strings.Builder
	per := func(n float64) float64 { return n / float64(runs) }
	all := 0
	fmt.Fprintf(&b, "store calls per run:")
	for _, verb := range slices.Sorted(maps.Keys(w.calls)) {
		all += w.calls[verb]
		fmt.Fprintf(&b, " %s %.3f", verb, per(float64(w.calls[verb])))
	}
	fmt.Fprintf(&b, ", together %.2f\nCPU time: hosts %v, plugins %v, server %v; per run %.0f, %.0f, %.0f µs",
		per(float64(all)), w.host, w.plugin, w.server.Round(10*time.Millisecond),
		per(float64(w.host.Microseconds())), per(float64(w.plugin.Microseconds())), per(float64(w.server.Microseconds())))
	names := slices.SortedFunc(maps.Keys(w.ops), func(x, y string) int {
		return cmp.Or(cmp.Compare(w.ops[y].took, w.ops[x].took), cmp.Compare(w.ops[y].n, w.ops[x].n))
	})
	for _, name := range names[:min(len(names), 16)] {
		o := w.ops[name]
		fmt.Fprintf(&b, "\nserver: %-24s %8d, %.2f per run, %v in all, %v each", name, o.n, per(float64(o.n)), o.took.Round(time.Millisecond), (o.took / time.Duration(o.n)).Round(100*time.Nanosecond))
	}
	return b.String()
}
