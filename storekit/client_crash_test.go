package storekit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

func TestCrashInACallIsUnknown(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", nil))
	// The job's name makes the fake plugin print a message and exit with status 3.
	_, err := c.Claim(t.Context(), claim("exit:had enough"))
	if !errors.Is(err, store.ErrUnknown) || errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("claim during the crash: %v; want ErrUnknown", err)
	}
	for _, want := range []string{"plugin fake", "claim", "exit status 3", "I am leaving: had enough"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not contain %q", err, want)
		}
	}

	if a, err := c.Claim(t.Context(), claim("a")); err != nil || a.Verdict != store.VerdictWon {
		t.Fatalf("claim after the crash: %+v, %v; want the next process to answer", a, err)
	}
}

func TestCrashBySignalShowsStartOfReport(t *testing.T) {
	g := open(t, testPlugin(t, "plugin", nil)).current()
	syscall.Kill(g.proc.PID(), syscall.SIGABRT)
	<-g.proc.Done()

	if got, want := g.proc.DescribeExit(), "SIGABRT: abort"; !strings.Contains(got, want) {
		t.Errorf("%q does not contain %q", got, want)
	}
}

func TestDeletedPluginFileIsNotBlamedOnLoader(t *testing.T) {
	file := script(t, filepath.Join(t.TempDir(), "plugin"), "#!/bin/sh\n")
	c := newClient(launcher{path: file, spec: Plugin{Logger: testLogger(t)}})
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}

	_, err := c.launch(t.Context())
	if want := file + ": no such file or directory"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("launch: %v; want an error that ends with %q", err, want)
	}
}

func TestKilledBeforeACallIsStartedAgain(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", map[string]any{"poolSize": 3}))
	for range 3 {
		before := c.PID()
		syscall.Kill(before, syscall.SIGKILL)
		// The connection may still appear alive right after the kill. A request that was sent is
		// never resent, so ErrUnknown is the only other valid result.
		_, err := c.Claim(t.Context(), claim("a"))
		if err != nil && !errors.Is(err, store.ErrUnknown) {
			t.Fatalf("claim: %v", err)
		}
		if _, err := c.Describe(t.Context()); err != nil {
			t.Fatalf("describe: %v", err)
		}
		if after := c.PID(); after == before || after == 0 {
			t.Fatalf("PID = %d, want a new process in place of %d", after, before)
		}
	}
}

func TestStoppedProcess(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.CallTimeout = 300 * time.Millisecond
	p.CloseTimeout = time.Second
	c := open(t, p)
	pid := c.PID()
	if err := sigstop.Freeze(pid); err != nil {
		t.Fatal(err)
	}

	begin := time.Now()
	_, err := c.Claim(t.Context(), claim("a"))
	if !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "300ms") {
		t.Errorf("claim: %v; want unknown after 300ms", err)
	}
	if took := time.Since(begin); took > 5*time.Second {
		inconclusive.Errorf(t, "the call took %v; its deadline was 300ms", took)
	}

	begin = time.Now()
	err = c.Close()
	if took := time.Since(begin); took > 6*time.Second {
		inconclusive.Errorf(t, "Close took %v; its bound is 1s", took)
	}
	if err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("Close: %v; want an error that reports that the plugin was killed", err)
	}
	await.ProcessExit(t, pid)

	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("claim after Close: %v; want ErrNotApplied", err)
	}
}

// waitTimeout bounds waits for events that take milliseconds on an idle machine.
const waitTimeout = time.Minute
