//go:build unix

package cli

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestSlowCleanup is the process that interruptSlowCleanup starts. Its cleanup lasts until the end of
// standard input.
func TestSlowCleanup(t *testing.T) {
	if os.Getenv("SLOW_CLEANUP") == "" {
		t.Skip("runs only as a child of the tests of signals")
	}

	os.Args = os.Args[:1]
	Main(&cobra.Command{Run: func(cmd *cobra.Command, _ []string) {
		fmt.Fprintln(os.Stderr, "started")
		<-cmd.Context().Done()

		fmt.Fprintln(os.Stderr, "cleaning up")
		time.AfterFunc(2*duplicateSignalWindow, func() { fmt.Fprintln(os.Stderr, "window has passed") })
		io.Copy(io.Discard, os.Stdin)
	}})
}

// interruptSlowCleanup starts TestSlowCleanup, sends it s, and waits for its cleanup to start. It also
// returns when s was sent.
func interruptSlowCleanup(t *testing.T, s syscall.Signal) (*proc.Process, time.Time) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	// Catch the signal, so that the child does not inherit it as ignored from a shell.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)

	cmd := exec.Command(self, "-test.run", "^TestSlowCleanup$")
	cmd.Env = append(cmd.Environ(), "SLOW_CLEANUP=1")
	p := proc.Start(t, cmd)
	awaitMessage(p, "started")

	sentAt := time.Now()
	p.Signal(s)
	awaitMessage(p, "cleaning up")
	return p, sentAt
}

func awaitMessage(p *proc.Process, text string) {
	p.Await(text, func() bool { return strings.Contains(p.Stderr(), text) })
}

func TestRepeatedSIGTERMDoesNotEndCleanup(t *testing.T) {
	t.Parallel()
	p, _ := interruptSlowCleanup(t, syscall.SIGTERM)
	p.Signal(syscall.SIGTERM)
	awaitMessage(p, "window has passed")
	p.Signal(syscall.SIGTERM)

	p.Stdin.Close()
	p.AwaitSuccess()
}

func TestDuplicateInterruptDoesNotEndCleanup(t *testing.T) {
	t.Parallel()
	p, sentAt := interruptSlowCleanup(t, syscall.SIGINT)
	p.Signal(syscall.SIGINT)
	if elapsed := time.Since(sentAt); elapsed > duplicateSignalWindow/2 {
		inconclusive.Fatalf(t, "the second signal followed only after %v", elapsed)
	}
	awaitMessage(p, "window has passed")

	p.Stdin.Close()
	p.AwaitSuccess()
}

func TestSecondInterruptEndsCleanup(t *testing.T) {
	t.Parallel()
	p, _ := interruptSlowCleanup(t, syscall.SIGINT)
	awaitMessage(p, "window has passed")
	p.Signal(syscall.SIGINT)

	p.Await("the exit", p.HasExited)
	if got := p.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != syscall.SIGINT {
		t.Errorf("the process ended with %v, want SIGINT", p.Cmd.ProcessState)
	}
}
