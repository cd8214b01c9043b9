package main

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/hostprog"
)

// TestDemo runs the demo until it has shown a takeover, which takes 10 s on an idle machine.
func TestDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("takes 10 s: without -short only")
	}
	shown := []string{
		"kill -9", "TAKES OVER", "takeover", "RUNS", "is standby", "skips", "after the kill; the lease is",
	}
	out := runDemoUntil(t, func(seen string) bool {
		return !slices.ContainsFunc(shown, func(want string) bool { return !strings.Contains(seen, want) })
	})
	for _, want := range append(shown, "stopping all instances gracefully", "newest first", "each by one instance only", "a standby took the run over") {
		if !strings.Contains(out, want) {
			t.Errorf("the demo's output lacks %q", want)
		}
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}

// Whenever the demo starts, the victim's job is not due again before its run is taken over.
func TestDemoScheduleAllowsTakeover(t *testing.T) {
	minute := time.Date(2026, 1, 2, 15, 4, 0, 0, time.UTC)
	for second := range 60 {
		now := minute.Add(time.Duration(second)*time.Second + 400*time.Millisecond)
		jobs := demoJobsAt(now)
		i := slices.IndexFunc(jobs, func(j hostprog.Job) bool { return j.Name == victimJob })
		first := time.UnixMilli(jobs[i].First)
		if until := first.Sub(now); until < time.Second || until > firstSlotDelay {
			t.Errorf("at second %d the first slot is due in %v", second, until)
		}
		if left := jobs[i].Every - killAfter - demoLease; left < 30*time.Second {
			t.Errorf("the next slot comes %v after the takeover; want at least 30s", left)
		}
	}
	if shown := firstSlotDelay + killAfter + demoLease + 2*demoHeartbeat; minDemoLength < shown {
		t.Errorf("a demo of %v is accepted, and a takeover takes until %v", minDemoLength, shown)
	}
	if i := slices.IndexFunc(demoJobs, func(j hostprog.Job) bool { return j.First != 0 }); i >= 0 {
		t.Errorf("demoJobsAt modified the shared demoJobs: %v", demoJobs[i])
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
	binary, err := anarchon()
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
		t.Fatalf("%v\n%s%s", err, &seen, &stderr)
	}
	return seen.String()
}

// On a terminal, an event overwrites the status lines, which are redrawn below it. Other outputs
// get only events.
func TestView(t *testing.T) {
	t.Setenv("NO_COLOR", "")
	for live, want := range map[bool]string{
		false: "A RUNS\n",
		true:  "\r\x1b[JA\nB\n\x1b[A\x1b[A" + "\r\x1b[J\x1b[32mA RUNS\x1b[m\nA\nB\n\x1b[A\x1b[A",
	} {
		var out strings.Builder
		v := view{out: &out, live: live}
		v.draw("", []string{"A", "B"})
		if v.printEvent("A RUNS"); out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}
