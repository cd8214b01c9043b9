//go:build unix

package conformance

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestTwoRuns is the process that startTwoRuns starts. Both runs wait in memory/age. The cleanup of
// the second then waits for the end of standard input.
func TestTwoRuns(t *testing.T) {
	plugin := os.Getenv("TWO_RUNS_PLUGIN")
	if plugin == "" {
		t.Skip("runs only as a child of the tests of signals")
	}

	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Cleanup(func() { fmt.Fprintln(os.Stderr, name, "has cleaned up") })
			Run(t, Options{Plugin: plugin, Variant: "honest"})
			fmt.Fprintln(os.Stderr, name, "has started")

			if name == "second" {
				t.Cleanup(func() {
					fmt.Fprintln(os.Stderr, name, "is cleaning up")
					io.Copy(io.Discard, os.Stdin)
				})
			}
		})
	}
}

// twoRuns is a process that runs TestTwoRuns.
type twoRuns struct {
	*proc.Process
	tmp string // its TMPDIR
}

// startTwoRuns starts TestTwoRuns through an optional wrapper such as nohup, and waits for both runs.
func startTwoRuns(t *testing.T, wrapper ...string) twoRuns {
	t.Helper()
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := faultyPlugin()
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	// Catch the signals, so that the child does not inherit them as ignored from nohup or a shell.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, os.Interrupt, syscall.SIGHUP)

	tmp := t.TempDir()
	args := slices.Concat(wrapper, []string{self, "-test.run", "^TestTwoRuns$/./^memory$/^age$", "-test.parallel", "2"})
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(cmd.Environ(), "TWO_RUNS_PLUGIN="+plugin, "TMPDIR="+tmp)
	p := twoRuns{Process: proc.Start(t, cmd), tmp: tmp}
	signal.Stop(caught)

	p.awaitMessage("first has started")
	p.awaitMessage("second has started")
	if got := p.directories(); len(got) != 2 {
		t.Fatalf("directories of the runs: %q, want two", got)
	}
	return p
}

func (p twoRuns) awaitMessage(text string) {
	p.Await(text, func() bool { return strings.Contains(p.Stderr(), text) })
}

// directories returns the temporary directories of the runs, and of their reports.
func (p twoRuns) directories() []string {
	runs, _ := filepath.Glob(filepath.Join(p.tmp, "conformance*"))
	reports, _ := filepath.Glob(filepath.Join(p.tmp, "anarchon-report*"))
	return append(runs, reports...)
}

// stop sends s, and waits until only the cleanup of the second run is left.
func (p twoRuns) stop(s syscall.Signal) {
	p.Signal(s)
	p.awaitMessage("first has cleaned up")
	p.awaitMessage("second is cleaning up")
}

// wantEndedBy waits for the exit, and checks that s has caused it.
func (p twoRuns) wantEndedBy(t *testing.T, s syscall.Signal) {
	t.Helper()
	p.Await("the exit", p.HasExited)
	if got := p.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != s {
		t.Errorf("the process ended with %v, want signal: %v", p.Cmd.ProcessState, s)
	}
}

// wantCleanExit lets the second run finish its cleanup, and checks that s then ends the process.
func (p twoRuns) wantCleanExit(t *testing.T, s syscall.Signal) {
	t.Helper()
	p.Stdin.Close()
	p.wantEndedBy(t, s)
	if got := p.directories(); len(got) != 0 {
		t.Errorf("directories of the runs: %q, want none", got)
	}
}

func TestParallelRunsCleanUpAfterSignal(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			p := startTwoRuns(t)
			p.stop(s)
			p.wantCleanExit(t, s)
		})
	}
}

func TestFailureIsShownImmediatelyAndExplainedAtInterrupt(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := faultyPlugin()
	if err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	// late/bound fails while memory/age waits.
	dir := t.TempDir()
	p := proc.Start(t, exec.Command("sh", "-c", `exec "$@" >&2`, "sh", self, "-plugin", plugin, "-variant", "own-clock",
		"-report", dir, "-test.run", "TestConformance/^(late|memory)$/^(bound|age)$"))
	p.Await("the observation", func() bool { return strings.Contains(p.Stderr(), "failure: late/bound: ") })
	p.Await("the cause", func() bool { return strings.Contains(p.Stderr(), "likely cause: ") })
	p.Signal(syscall.SIGTERM)
	p.Await("the exit", p.HasExited)
	wantOutput(t, p.Stderr(), "interrupted; cleaning up", "were not run: a signal", "own-clock: late/bound: ", "again:")

	path := filepath.Join(dir, "conformance.txt")
	wantOutput(t, p.Stderr(), "report: "+path)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	wantOutput(t, string(text), "late/bound: fail")
}

func TestRunCleansUpAfterReaderExits(t *testing.T) {
	// Standard output is a pipe without a reader.
	fifo := filepath.Join(t.TempDir(), "fifo")
	p := startTwoRuns(t, "sh", "-c", `mkfifo "$0" && exec "$@" 3<>"$0" >"$0" 3<&-`, fifo)
	p.stop(syscall.SIGINT)
	p.wantCleanExit(t, syscall.SIGINT)
}

func TestSecondInterruptSkipsCleanup(t *testing.T) {
	p := startTwoRuns(t)
	p.stop(syscall.SIGINT)
	p.Await("a SIGINT that is too late to be a copy of the first", func() bool {
		p.Cmd.Process.Signal(syscall.SIGINT) // fails once the process has exited
		return p.HasExited()
	})
	p.wantEndedBy(t, syscall.SIGINT)
}

func TestRepeatedSignalDoesNotSkipCleanup(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			p := startTwoRuns(t)
			p.stop(s)
			p.Signal(s)
			p.wantCleanExit(t, s)
		})
	}
}

func TestRunIgnoresHangupUnderNohup(t *testing.T) {
	p := startTwoRuns(t, "nohup")
	p.Signal(syscall.SIGHUP)
	p.stop(syscall.SIGTERM)
	p.wantCleanExit(t, syscall.SIGTERM) // the first signal that was caught
}
