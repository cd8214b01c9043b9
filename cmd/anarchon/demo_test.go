package main

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestDemo runs the demo until it has shown a takeover, and then stops it while the run continues.
func TestDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 20 s: without -short only")
	}

	shown := []string{
		"kill -9", "TAKES OVER", "takeover", "RUNS", "is standby", "skips", "after the kill; the lease is",
	}
	out := runDemoUntil(t, func(seen string) bool {
		isMissing := func(want string) bool { return !strings.Contains(seen, want) }
		return !slices.ContainsFunc(shown, isMissing)
	})

	ending := []string{
		"stopping all instances gracefully", "newest first", "each by one instance only",
		"a standby took the run over", "No unfinished runs.",
	}
	for _, want := range slices.Concat(shown, ending) {
		if !strings.Contains(out, want) {
			t.Errorf("the demo's output lacks %q", want)
		}
	}

	// Only this run is checked, because a claim that is granted during the shutdown is handed over.
	if !regexp.MustCompile(`report +done`).MatchString(out) {
		t.Error("the run that was taken over did not finish before the demo ended")
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}

// A demo that ends between the kill and the takeover leaves the user nothing to clean up.
func TestDemoClosesTheKilledRun(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command and a plugin")
	}
	out := runDemoUntil(t, func(seen string) bool { return strings.Contains(seen, ", which runs report") })
	if !strings.Contains(out, "No unfinished runs.") || strings.Contains(out, "anarchon close") {
		t.Errorf("the demo left an unfinished run:\n%s", out)
	}
}

// Ctrl-C ends the demo cleanly and leaves no instance running.
func TestDemoStopsOnInterrupt(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command and a plugin")
	}
	out := runDemoUntil(t, func(seen string) bool {
		return strings.Contains(seen, "RUNS") && strings.Count(seen, "is ready") == 3
	})
	if got := strings.Count(out, "has stopped"); got != 3 {
		t.Errorf("%d instances reported that they stopped, want 3:\n%s", got, out)
	}
}

// runDemoUntil runs the demo as a process, interrupts it as soon as enough returns true, and returns
// its output.
func runDemoUntil(t *testing.T, enough func(seen string) bool) string {
	t.Helper()
	t.Parallel()
	binary, err := anarchonWithPlugin()
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command(binary, "demo", "-for", "90s")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	defer watchdog.Stop()

	var seen strings.Builder
	buf := make([]byte, 4096)
	for interrupted := false; ; {
		n, err := out.Read(buf)
		seen.Write(buf[:n])
		if !interrupted && enough(seen.String()) {
			interrupted = true
			if err := cmd.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
		}
		if err != nil {
			break
		}
	}

	if err := cmd.Wait(); err != nil {
		t.Fatalf("the demo failed: %v\n%s%s", err, &seen, &stderr)
	}
	return seen.String()
}
