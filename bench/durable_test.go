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
	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestDurableNATS checks that three instances miss no slot of 1,000 minutely jobs on a single NATS
// server that syncs every write. Such a server syncs one write at a time, so claims time out if all
// jobs flush their buffered records in the same slot.
func TestDurableNATS(t *testing.T) {
	const jobs = 1000
	s := startServer(t, "nats", rig.DurableNATS())
	s.plugin.Config["strategy"] = "lease"
	fillHistories(t, s, jobs)

	runMinutelyJobs(t, s, jobs, 0)
}

// TestSlowDiskNATS is like TestDurableNATS, with 300 jobs and syncs that strace delays by 15 ms. With the
// default jitter, the claims of a slot take longer than the timeout of a call.
func TestSlowDiskNATS(t *testing.T) {
	const jobs = 300
	if _, err := exec.LookPath("strace"); err != nil {
		t.Skip("needs strace to delay the server's syncs")
	}

	program := filepath.Join(t.TempDir(), "nats-server")
	build := exec.Command("go", "-C", "..", "build", "-o", program, "github.com/nats-io/nats-server/v2")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the NATS server: %v\n%s", err, output)
	}

	for name, jitter := range map[string]time.Duration{"default jitter": 0, "long jitter": 29 * time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := port.RefusingAddr(t)
			dir := t.TempDir()
			url := rig.URL("nats", addr)
			s := server{url: url, plugin: pluginConfig{Name: "nats", Config: map[string]any{"url": url, "strategy": "lease"}}}

			fast := startLocalNATS(t, addr, dir, "2m", program)
			fillHistories(t, s, jobs)
			fast.Signal(os.Interrupt)
			fast.AwaitSuccess()

			// With -D, the server is the child process, so it ends with the test.
			startLocalNATS(t, addr, dir, "always", "strace", "-D", "-f", "--seccomp-bpf", "-o", os.DevNull,
				"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_exit=15000", program)
			runMinutelyJobs(t, s, jobs, jitter)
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

// runMinutelyJobs checks that three instances run and record every slot. A jitter of 0 is the default.
func runMinutelyJobs(t *testing.T, s server, jobs int, jitter time.Duration) {
	const (
		slots = 12               // a job's buffer can fill in six runs
		lead  = 10 * time.Second // to start the processes and add the jobs
	)

	first := time.Now().Add(lead)
	cfg := hostConfig{
		Plugin: s.plugin,
		Jobs:   jobs,
		Slots:  hostprog.Series{First: first.UnixMilli(), Every: time.Minute, Count: slots},
		Takes:  time.Second,
		Timing: core.Timing{HistorySize: shortHistory, Jitter: jitter},
	}
	f := launch(t, "", cfg, cfg, cfg)

	for n := range slots {
		slot := first.Add(time.Duration(n) * time.Minute)
		time.Sleep(time.Until(slot.Add(time.Minute)))

		starts := f.starts(t, slot)
		if len(starts) != jobs {
			t.Errorf("slot %d: %d handlers started, want %d", n+1, len(starts), jobs)
			continue
		}
		t.Logf("slot %d: start delay: median %d ms, p99 %d ms", n+1, starts[jobs/2], starts[jobs*99/100])
	}

	t.Logf("reported store failures: %d", f.sum("core.StoreFailed"))
	atLeast(t, "recorded runs", float64(f.sum("recorded")), float64(slots*jobs))
	atMost(t, "lost runs", float64(f.sum("core.Lost")), 0)
	atMost(t, "takeovers", float64(f.sum("takeover")), 0)
	f.end()
}
