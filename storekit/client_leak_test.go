package storekit

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

// TestNothingIsLeftBehind opens and closes plugins a hundred times, in every way, and checks for
// leaked goroutines, descriptors, sockets, directories and processes.
func TestNothingIsLeftBehind(t *testing.T) {
	base := proc.RuntimeDir(t)
	before := goleak.IgnoreCurrent()

	quiet := new(testlog.Buffer).Logger()
	var pids []int
	cycle := func(slow ...string) {
		// Plugins that start, and are closed while idle, dead, restarted or busy.
		for _, end := range []func(*Client){
			func(*Client) {},
			func(c *Client) { syscall.Kill(c.PID(), syscall.SIGKILL) },
			func(c *Client) {
				gen := c.current()
				syscall.Kill(c.PID(), syscall.SIGKILL)
				<-gen.proc.Done()
				c.Describe(t.Context())
			},
			func(c *Client) { c.Claim(t.Context(), claim("exit")) },
			func(c *Client) { c.Claim(t.Context(), claim("a")) },
			func(c *Client) { go c.Claim(context.Background(), claim("hang")) },
		} {
			p := testPlugin(t, "plugin", nil)
			p.Logger = quiet
			p.OnEvent = func(Event) {}
			p.CloseTimeout = 2 * time.Second
			c, err := Open(t.Context(), p)
			if err != nil {
				t.Fatal(err)
			}

			pids = append(pids, c.PID())
			end(c)
			pids = append(pids, c.PID())
			c.Close()
		}

		// Plugins that fail to start; actAs defines these roles.
		for _, as := range append([]string{"exit", "noise first", "version 2"}, slow...) {
			p := testPlugin(t, as, nil)
			p.Logger = quiet
			p.StartTimeout = 5 * time.Second
			if as == "hang" {
				p.StartTimeout = 300 * time.Millisecond
			}
			if c, err := Open(t.Context(), p); err == nil {
				c.Close()
				t.Errorf("%s: Open succeeded; want an error", as)
			}
		}

		p := testPlugin(t, "plugin", map[string]any{"unknown": 1})
		p.Logger = quiet
		if _, err := Open(t.Context(), p); err == nil {
			t.Error("an unknown option was accepted")
		}
	}

	cycle("hang", "no socket") // warm up, so that one-time allocations do not count as leaks
	fds := countFDs(t)
	for range 9 { // ten plugins per round
		cycle()
	}
	cycle("hang", "no socket")

	if err := goleak.Find(before, goleak.IgnoreAnyFunction("os/signal.signal_recv")); err != nil {
		t.Error(err)
	}
	for deadline := time.Now().Add(waitTimeout); countFDs(t) > fds; time.Sleep(10 * time.Millisecond) {
		runtime.GC() // pidfds are closed by finalizers
		if time.Now().After(deadline) {
			t.Errorf("%d descriptors are open; %d were open before", countFDs(t), fds)
			break
		}
	}
	for _, pid := range pids {
		if pid != 0 {
			await.ProcessExit(t, pid)
		}
	}
	wantEmpty(t, base)
}

func wantEmpty(t *testing.T, dir string) {
	t.Helper()
	if left, _ := filepath.Glob(dir + "/*"); len(left) > 0 {
		t.Errorf("leaked: %q", left)
	}
}

func countFDs(t *testing.T) int {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip(err)
	}
	return len(entries)
}
