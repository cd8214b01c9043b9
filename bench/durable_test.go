package bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestDurableNATS checks that three instances miss no slot of 1,000 minutely jobs on a single NATS
// server that syncs every write. Such a server syncs one write at a time, so claims time out if all
// jobs flush their buffered records in the same slot.
//
// The histories are full, so every run also deletes a stored run. The result depends on the disk, and
// does not cover a cluster, a distant server or the default HistorySize. The test takes about 13 minutes.
func TestDurableNATS(t *testing.T) {
	const jobs = 1000
	s := startServer(t, "nats", rig.DurableNATS())
	s.plugin.Config["strategy"] = "lease"
	fillHistories(t, s, jobs)

	runMinutelyJobs(t, s, jobs)
}

// TestSlowDiskNATS is like TestDurableNATS, with 300 jobs and syncs that strace delays by 15 ms. With the
// default jitter, the claims of a slot take longer than the timeout of a call.
func TestSlowDiskNATS(t *testing.T) {
	const jobs = 300
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace to delay the server's syncs")
	}

	program := filepath.Join(t.TempDir(), "nats-server")
	build := exec.Command("go", "-C", "../tools/pinned", "build", "-o", program, "github.com/nats-io/nats-server/v2")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the NATS server: %v\n%s", err, output)
	}

	for name, run := range map[string]func(*testing.T, server, int){"steady": runMinutelyJobs, "overload": runThroughOverload} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := port.RefusingAddr(t)
			dir := t.TempDir()
			url := rig.URL("nats", addr)
			config := map[string]any{"url": url, "namespace": "default", "strategy": "lease"}
			s := server{url: url, plugin: pluginConfig{Name: "nats", Config: config}}

			fast := startLocalNATS(t, addr, dir, "2m", program)
			fillHistories(t, s, jobs)
			fast.Signal(os.Interrupt)
			fast.AwaitSuccess()

			// With -D, the server is the child process, so it ends with the test.
			startLocalNATS(t, addr, dir, "always", "strace", "-D", "-f", "--seccomp-bpf", "-o", os.DevNull,
				"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_exit=15000", program)
			run(t, s, jobs)
		})
	}
}

// startLocalNATS runs command, which ends in the path of a NATS server, with its data in dir.
func startLocalNATS(t *testing.T, addr, dir, syncInterval string, command ...string) *proc.Process {
	t.Helper()
	file := filepath.Join(dir, "server.conf")
	config := fmt.Sprintf("listen: %q\njetstream { store_dir: %q, sync_interval: %q }\n", addr, dir, syncInterval)
	check(t, os.WriteFile(file, []byte(config), 0o600))

	command = append(command, "-c", file)
	p := proc.Start(t, exec.Command(command[0], command[1:]...))
	p.Await("the NATS server", func() bool { return strings.Contains(p.Stderr(), rig.Servers["nats"].Ready) })
	return p
}

// minutelySlots is the length of a test. A job's buffer can fill in six runs.
const minutelySlots = 12

// launchLead is the time that instances get to start and to add their jobs.
const launchLead = 10 * time.Second

// launchMinutelyJobs starts three instances.
func launchMinutelyJobs(t *testing.T, plugin pluginConfig, jobs int, first time.Time, slots int) fleet {
	cfg := hostConfig{
		Plugin: plugin,
		Jobs:   jobs,
		Slots:  hostprog.Series{First: first.UnixMilli(), Every: time.Minute, Count: slots},
		Takes:  time.Second,
		Timing: core.Timing{HistorySize: shortHistory},
	}
	return launch(t, "", cfg, cfg, cfg)
}

// watchSlots logs each slot when it has ended. All jobs must start, except in the first excused slots.
func watchSlots(t *testing.T, f fleet, first time.Time, jobs, excused int) {
	for n := range minutelySlots {
		slot := first.Add(time.Duration(n) * time.Minute)
		time.Sleep(time.Until(slot.Add(time.Minute)))

		switch starts := f.starts(t, slot); {
		case len(starts) == jobs:
			t.Logf("slot %d: start delay: median %d ms, p99 %d ms", n+1, starts[jobs/2], starts[jobs*99/100])
		case n < excused:
			t.Logf("slot %d: %d handlers started", n+1, len(starts))
		default:
			t.Errorf("slot %d: %d handlers started, want %d", n+1, len(starts), jobs)
		}
	}
}

// runThroughOverload checks that the jobs recover after their first two slots, in which three more
// instances triple the number of jobs. They share the namespace, because each stream has its own queue.
func runThroughOverload(t *testing.T, s server, jobs int) {
	const overloaded, recovering = 2, 3 // slots
	first := time.Now().Add(launchLead)
	extra := launchMinutelyJobs(t, s.plugin, 3*jobs, first, overloaded)
	time.AfterFunc(overloaded*time.Minute, func() {
		for _, m := range extra {
			m.Stdin.Close() // stops the instance
		}
	})

	f := launchMinutelyJobs(t, s.plugin, jobs, first, minutelySlots)
	watchSlots(t, f, first, jobs, overloaded+recovering)
	f.end()
}

// runMinutelyJobs checks that three instances run and record every slot.
func runMinutelyJobs(t *testing.T, s server, jobs int) {
	first := time.Now().Add(launchLead)
	f := launchMinutelyJobs(t, s.plugin, jobs, first, minutelySlots)
	watchSlots(t, f, first, jobs, 0)

	t.Logf("reported store failures: %d", f.sum("core.StoreFailed"))
	atLeast(t, "recorded runs", float64(f.sum("recorded")), float64(minutelySlots*jobs))
	atMost(t, "lost runs", float64(f.sum("core.Lost")), 0)
	atMost(t, "takeovers", float64(f.sum("takeover")), 0)
	f.end()
}
