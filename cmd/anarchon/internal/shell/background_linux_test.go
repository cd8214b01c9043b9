package shell

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

func openDescriptors() int {
	entries, _ := os.ReadDir("/proc/self/fd")
	return len(entries)
}

func TestBackgroundWorkContinuesAndLeavesNothing(t *testing.T) {
	f := newFixture(t)
	goroutines := runtime.NumGoroutine()
	descriptors := openDescriptors()
	processes := len(children(os.Getpid()))

	ctx, cancel := context.WithCancel(t.Context())
	wait := f.start(ctx, Command{Script: `(until [ -e $DIR/go ]; do sleep 0.01; done; echo late) &`})
	if err := wait(); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := f.run(Command{Script: ": >$DIR/go"}); err != nil {
		t.Fatal(err)
	}

	waitForDrain := f.background(func() error {
		f.runner.Drain(t.Context())
		return nil
	})
	waitForDrain()
	f.wantLogged("line=late")
	await.Until(t, "the release of goroutines, descriptors and watchdogs", func() bool {
		return runtime.NumGoroutine() <= goroutines && openDescriptors() <= descriptors && len(children(os.Getpid())) <= processes
	})
}

func TestBackgroundWorkIsTerminated(t *testing.T) {
	scripts := map[string]string{
		"same group": `sh -c '` + ignoresTermScript + `' &`,
		"own group":  `timeout 600 sh -c '` + ignoresTermScript + `' >/dev/null 2>&1 &`,
	}
	for name, script := range scripts {
		for _, why := range []string{"timeout", "shutdown", "death"} {
			t.Run(name+"/"+why, func(t *testing.T) {
				f := newFixture(t)
				c := Command{Script: script + ` until [ -s $DIR/child ]; do sleep 0.01; done`, CrashKillAfter: 500 * time.Millisecond}
				if why == "timeout" {
					c.Timeout = 50 * time.Millisecond
				}
				if err := f.run(c); err != nil {
					t.Fatal(err)
				}
				child := f.pid("child")

				switch why {
				case "shutdown":
					ctx, cancel := context.WithCancel(t.Context())
					cancel()
					f.runner.Drain(ctx)
					if syscall.Kill(child, 0) == nil && !isZombie(child) {
						t.Error("Drain returned before the work had ended")
					}
				case "death":
					f.runner.Close() // for the watchdog, the same as the death of this process
				}

				await.ProcessExit(t, child)
				if why != "death" {
					f.wantLogged("why=" + why)
				}
			})
		}
	}
}

func TestCommandHasOwnSession(t *testing.T) {
	// A new session has no controlling terminal, whether or not the test has one.
	if err := newFixture(t).run(Command{Script: `read -r pid name state parent group session rest </proc/$$/stat; [ $session = $$ ]`}); err != nil {
		t.Error(err)
	}
}

func TestWatchdogIsReplaced(t *testing.T) {
	f := newFixture(t)
	before := children(os.Getpid())
	wait := f.start(t.Context(), Command{Script: stubbornScript})
	shell, child := f.pid("shell"), f.pid("child")

	// The watchdog is the new child process that is not the shell.
	for _, pid := range children(os.Getpid()) {
		if pid != shell && !slices.Contains(before, pid) {
			syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	await.Until(t, "a new watchdog", func() bool { return strings.Contains(f.read("log"), "was restarted") })

	f.runner.Close()
	if err := wait(); err == nil {
		t.Error("the command succeeded although the Runner was closed")
	}
	await.ProcessExit(t, child)
}

func TestSessionEndsOnAKernelThatAcceptsEveryOwner(t *testing.T) {
	isIDInUse = func(int) bool { return true }
	defer func() { isIDInUse = acceptsOwner }()

	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	if s := (&session{id: cmd.Process.Pid}); !s.hasEnded() {
		t.Error("a session without processes has not ended, so its termination would never return")
	}
}
