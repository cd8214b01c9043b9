package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestThreeInstances follows the getting-started page on PostgreSQL: it starts three instances on an
// empty database, kills the one that runs the job, and expects another to finish the run.
func TestThreeInstances(t *testing.T) {
	url := startPostgres(t)
	dir := t.TempDir()
	binary := proc.Program{Package: "."}.Build(t, "reports")
	output, err := os.OpenFile(filepath.Join(dir, "output"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	defer checkNoRepeats(t, output) // deferred, so that a timeout cannot hide a repeated attempt

	instances := map[int]*exec.Cmd{} // by process id
	for range 3 {
		cmd := exec.CommandContext(t.Context(), binary)
		cmd.Env = append(os.Environ(), "DATABASE_URL="+url, "ANARCHON_PLUGIN_DIR=")
		cmd.Stdout, cmd.Stderr = output, output
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Wait() }) // the test's context kills the process
		instances[cmd.Process.Pid] = cmd
	}

	await.Until(t, "three schedulers to start", func() bool {
		return strings.Count(readOutput(t, output), "scheduler running") == 3
	})

	// The first run may be a catch-up, which the next slot can supersede before a takeover.
	var killed progress
	await.Until(t, "a run of a later slot to start", func() bool {
		lines := readProgress(t, output)
		if len(lines) == 0 {
			return false
		}
		killed = lines[len(lines)-1]
		return killed.slot != lines[0].slot && killed.state == "started"
	})
	if err := instances[killed.pid].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	delete(instances, killed.pid)

	await.Until(t, "another instance to finish the run", func() bool {
		return slices.ContainsFunc(readProgress(t, output), func(p progress) bool {
			return p.slot == killed.slot && p.attempt > killed.attempt && p.state == "finished"
		})
	})

	for pid, cmd := range instances {
		if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("instance %d exited with %v after Ctrl-C, want success", pid, err)
		}
	}
}

// A platform may kill the process 5 s after SIGTERM, so a run of that length must be handed over.
func TestHandoverBeforeKill(t *testing.T) {
	tier.Nightly(t, "it starts a second server")
	cmd := exec.Command(proc.Program{Package: "."}.Build(t, "reports"))
	cmd.Env = append(os.Environ(), "DATABASE_URL="+startPostgres(t), "ANARCHON_PLUGIN_DIR=")
	instance := proc.Start(t, cmd)

	// The signal has a margin of 2 s, the length of the run minus Grace.
	instance.Await("a run to start", func() bool { return strings.Contains(instance.Stdout(), "started") })
	instance.Signal(syscall.SIGTERM)
	instance.AwaitSuccess()

	if log := instance.Stderr(); !strings.Contains(log, "handed_over=true") {
		t.Errorf("the log shows no handover:\n%s", log)
	}
}

// checkNoRepeats logs the output of the instances, and fails if an attempt ran twice.
func checkNoRepeats(t *testing.T, output *os.File) {
	t.Helper()
	t.Logf("output of the instances:\n%s", readOutput(t, output))

	seen := map[progress]bool{}
	for _, p := range readProgress(t, output) {
		p.pid = 0 // a repeat counts in any process
		if seen[p] {
			t.Errorf("attempt %d of slot %s %s twice, want once", p.attempt, p.slot, p.state)
		}
		seen[p] = true
	}
}

// startPostgres starts a server and returns its URL once it accepts connections.
func startPostgres(t *testing.T) string {
	t.Helper()
	db := containertest.Start(t, containertest.Postgres("secret"))
	return "postgres://postgres:secret@" + db.Addr() + "/postgres"
}

// progress is a line that the handler printed.
type progress struct {
	slot, state  string
	attempt, pid int
}

func readProgress(t *testing.T, output *os.File) []progress {
	t.Helper()
	var lines []progress
	for line := range strings.Lines(readOutput(t, output)) {
		var p progress
		_, err := fmt.Sscanf(line, "report %8s: attempt %d %s in process %d\n", &p.slot, &p.attempt, &p.state, &p.pid)
		if err == nil && strings.HasSuffix(line, "\n") {
			lines = append(lines, p)
		}
	}
	return lines
}

func readOutput(t *testing.T, output *os.File) string {
	t.Helper()
	text, err := os.ReadFile(output.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
