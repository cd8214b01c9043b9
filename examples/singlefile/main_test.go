package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestOneFileIsEnough checks that the binary, alone in an empty directory, connects to a real Redis
// server and exits cleanly on SIGTERM.
func TestOneFileIsEnough(t *testing.T) {
	c := containertest.Start(t, containertest.Redis("--appendonly", "yes"))

	cmd := exec.Command(proc.Program{Package: "."}.Build(t, "service"))
	cmd.Dir = filepath.Dir(cmd.Path)
	cmd.Env = append(os.Environ(), "REDIS_URL=redis://"+c.Addr())
	service := proc.Start(t, cmd)

	service.Await("the scheduler to register its job", func() bool {
		keys, err := c.Exec(t.Context(), "redis-cli", "keys", "*")
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(keys, "control:job")
	})

	service.Signal(syscall.SIGTERM)
	service.AwaitSuccess()

	t.Run("repeated SIGTERM", func(t *testing.T) {
		again := exec.Command(cmd.Path)
		again.Env = cmd.Env
		checkRepeatedSIGTERM(t, proc.Start(t, again))
	})
}

// checkRepeatedSIGTERM checks that further signals do not interrupt the scheduler's shutdown. It
// ignores the exit status, because a signal may arrive when main is returning.
func checkRepeatedSIGTERM(t *testing.T, service *proc.Process) {
	service.Await("the scheduler to start", func() bool { return strings.Contains(service.Stderr(), "scheduler running") })

	go func() {
		for service.Cmd.Process.Signal(syscall.SIGTERM) == nil {
			time.Sleep(100 * time.Microsecond) // far less than a shutdown takes
		}
	}()
	await.Until(t, "the service to exit", service.HasExited)

	if !strings.Contains(service.Stderr(), "scheduler stopped") {
		t.Errorf("the service ended with %v before its scheduler had stopped", service.Cmd.ProcessState)
	}
}
