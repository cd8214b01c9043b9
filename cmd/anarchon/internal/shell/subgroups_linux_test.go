package shell

import (
	"context"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// underTimeout returns a script that runs inner under timeout(1), which starts its own process
// group. The trailing command keeps timeout from replacing the shell.
func underTimeout(t *testing.T, inner string) string {
	if _, err := exec.LookPath("timeout"); err != nil {
		t.Skip(err)
	}
	if lists, _ := filepath.Glob("/proc/self/task/*/children"); len(lists) == 0 {
		t.Skip("this kernel does not list the children of a process")
	}
	return `timeout 600 sh -c '` + inner + `'; true`
}

const ignoresTermScript = `trap "" TERM; echo $$ >$DIR/child; exec sleep 600`

func TestCancelTerminatesSubgroup(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.start(ctx, Command{KillAfter: time.Hour, Script: underTimeout(t,
		`exec >/dev/null 2>&1; trap "echo done >$DIR/cleaned; exit" TERM; echo $$ >$DIR/child; while :; do sleep 0.05; done`)})
	f.pid("child") // waits until the trap is set

	cancel()
	wait()
	if f.read("cleaned") == "" {
		t.Error("Run returned before the child had cleaned up")
	}
}

func TestCancelKillsSubgroupAfterDelay(t *testing.T) {
	f := newFixture(t)
	f.runner.linger = 10 * time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	wait := f.start(ctx, Command{KillAfter: 20 * time.Millisecond, Script: underTimeout(t, ignoresTermScript)})
	child := f.pid("child")

	cancel()
	wait()
	await.ProcessExit(t, child)
}

func TestSubgroupEndsWithKilledScheduler(t *testing.T) {
	f := newFixture(t)
	scheduler, err := f.startScheduler(underTimeout(t, ignoresTermScript), nil)
	if err != nil {
		t.Fatal(err)
	}
	child := f.pid("child")

	scheduler.Process.Signal(syscall.SIGKILL)
	scheduler.Wait()
	await.ProcessExit(t, child)
}
