package shell

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"golang.org/x/sys/unix"
)

// dropKillCapability makes the calling goroutine unable to signal the processes of other users. The
// thread ends with the goroutine.
func dropKillCapability() error {
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	sets[0].Effective &^= 1 << unix.CAP_KILL
	return unix.Capset(&header, &sets[0])
}

func TestRunWaitsForUnkillableProcesses(t *testing.T) {
	if err := CheckUser("daemon"); err != nil || os.Geteuid() != 0 {
		t.Skip("this test needs root and the account daemon")
	}

	f := newFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	wait := f.background(func() error {
		defer close(returned)
		if err := dropKillCapability(); err != nil {
			return err
		}
		return f.runner.Run(ctx, Command{User: "daemon", Script: `sleep 600 & echo "pids $$ $! ."; wait`, Env: f.env()})
	})

	var shell, child int
	await.Success(t, "the process ids", func() error {
		_, ids, _ := strings.Cut(f.read("log"), "pids ")
		_, err := fmt.Sscanf(ids, "%d %d .", &shell, &child)
		return err
	})

	cancel()
	await.Until(t, "the error", func() bool { return strings.Contains(f.read("log"), "cannot be killed") })

	// Unlike Run's goroutine, this one may kill the processes. Run must wait for both.
	syscall.Kill(shell, syscall.SIGKILL)
	select {
	case <-returned:
		t.Error("Run returned although a process remained")
	case <-time.After(2 * maxPollInterval):
	}

	syscall.Kill(child, syscall.SIGKILL)
	wait()
	if n := strings.Count(f.read("log"), "level=ERROR"); n != 1 {
		t.Errorf("got %d errors in the log, want 1", n)
	}
}
