//go:build unix

package main

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// A request that outlived its command would start the job at the next deploy.
func TestTriggerWithdrawsAfterHangup(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command")
	}
	t.Parallel()

	program, err := anarchonWithPlugin()
	if err != nil {
		t.Fatal(err)
	}

	// Catch the signal, so that trigger does not inherit it as ignored if the tests run under nohup.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)

	url := "sqlite:" + filepath.Join(t.TempDir(), "jobs.db")
	p := proc.Start(t, exec.Command(program, "trigger", "report", "-store", url, "-config", "create=true", "-allow-unknown"))
	p.Await("the request", func() bool { return strings.Contains(p.Stderr(), "the run is requested") })
	p.Signal(syscall.SIGHUP)
	p.Await("the exit", p.HasExited)

	if !strings.Contains(p.Stderr(), "withdrawn") {
		t.Errorf("stderr = %q, want it to report that the request was withdrawn", p.Stderr())
	}
}
