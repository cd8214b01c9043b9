package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
)

func TestManyCallersStartOneProcess(t *testing.T) {
	log := new(testlog.Buffer)
	p := testPlugin(t, "plugin", nil)
	p.Logger = log.Logger()
	c := open(t, p)

	gen := c.current()
	syscall.Kill(c.PID(), syscall.SIGKILL)
	<-gen.proc.Done()

	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() {
			if _, err := c.Claim(t.Context(), claim("a")); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()

	c.Close() // so that the log is complete
	if n := strings.Count(log.String(), "plugin started"); n != 2 {
		t.Errorf("%d starts; want the first and one more\n%s", n, log)
	}
}

func TestPluginThatHangsIsReplaced(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.CallTimeout = 200 * time.Millisecond
	c := open(t, p)
	c.healthTimeout = time.Second

	pid, gen := c.PID(), c.current()
	if err := sigstop.Freeze(pid); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) {
		t.Errorf("claim: %v; want ErrUnknown", err)
	}

	select {
	case <-gen.proc.Done():
	case <-time.After(20 * time.Second):
		t.Fatal("the hung plugin was not killed")
	}

	c.spec.CallTimeout = 20 * time.Second
	if _, err := c.Claim(t.Context(), claim("a")); err != nil {
		t.Errorf("claim on the next process: %v", err)
	}
	if c.PID() == pid {
		t.Error("the plugin process was not replaced")
	}
}

// A store that does not answer in time is no reason to replace the plugin.
func TestPluginWithASlowStoreIsLeftAlone(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.CallTimeout = 100 * time.Millisecond
	c := open(t, p)
	pid := c.PID()

	for range 3 {
		_, err := c.Claim(t.Context(), claim("hang"))
		if !errors.Is(err, store.ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("claim: %v; want ErrUnknown", err)
		}
	}

	c.spec.CallTimeout = waitTimeout
	if _, err := c.Describe(t.Context()); err != nil || c.PID() != pid {
		t.Errorf("pid %d after %d, %v", c.PID(), pid, err)
	}
}

// A plugin that is running but no longer serves its socket is replaced too.
func TestPluginThatCanNotBeReachedIsReplaced(t *testing.T) {
	c := open(t, testPlugin(t, "goes deaf", nil))
	pid := c.PID()
	if _, err := c.Claim(t.Context(), claim("go deaf")); !errors.Is(err, store.ErrUnknown) {
		t.Errorf("the interrupted call: %v; want ErrUnknown", err)
	}
	if a, err := c.Claim(t.Context(), claim("a")); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("the next call: %+v, %v", a, err)
	}
	if c.PID() == pid {
		t.Error("the plugin process was not replaced")
	}
}

func TestCallerCancels(t *testing.T) {
	c := open(t, testPlugin(t, "plugin", nil))
	reason := errors.New("no longer needed")
	ctx, cancel := context.WithCancelCause(t.Context())
	time.AfterFunc(50*time.Millisecond, func() { cancel(reason) })
	if _, err := c.Claim(ctx, claim("hang")); !errors.Is(err, store.ErrUnknown) || !errors.Is(err, reason) {
		t.Errorf("canceled in flight: %v; want unknown, and the reason", err)
	}
	if _, err := c.Claim(ctx, claim("a")); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, reason) {
		t.Errorf("canceled before it was sent: %v; want ErrNotApplied and the cause", err)
	}
}

// A process on a loaded machine can need more than a second to exit.
func TestCloseWaitsForSlowExit(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.Path = filepath.Join(t.TempDir(), "slow")
	p.CloseTimeout = 20 * time.Second
	if err := os.WriteFile(p.Path, fmt.Appendf(nil, "#!/bin/sh\n%q\nsleep 1.5\n", selfPath(t)), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := open(t, p).Close(); err != nil {
		t.Error(err)
	}
}

func TestClose(t *testing.T) {
	for _, test := range []struct {
		do, job string
		want    string // in Close's error
	}{
		{do: "right"},
		{do: "fail in close", want: "could not flush"},
		{do: "hang in close", want: "did not close in time|did not stop"}, // either the plugin's or the host's timer may fire first
		{do: "right", job: "slow"},                                        // Close waits for the call in flight
		{do: "right", job: "hang", want: "calls in flight did not end"},
		{do: "right", job: "exit"},
	} {
		t.Run(test.do+" "+test.job, func(t *testing.T) {
			p := testPlugin(t, "plugin", map[string]any{"do": test.do})
			log := new(testlog.Buffer)
			p.Logger = log.Logger()
			p.CloseTimeout = 20 * time.Second
			if test.want != "" {
				p.CloseTimeout = 1500 * time.Millisecond
			}
			c := open(t, p)
			pid, dir := c.PID(), c.current().dir.Path

			answered := make(chan error, 1)
			if test.job != "" {
				go func() {
					_, err := c.Claim(context.Background(), claim("announce:"+test.job))
					answered <- err
				}()
				for len(answered) == 0 && !strings.Contains(log.String(), "claim received") {
					time.Sleep(time.Millisecond)
				}
			}

			begin := time.Now()
			err := c.Close()
			// Allow five more seconds, for a busy machine.
			if took := time.Since(begin); took > p.CloseTimeout+5*time.Second {
				inconclusive.Errorf(t, "Close took %v; its bound is %v", took, p.CloseTimeout)
			}
			if (err == nil) != (test.want == "") || (err != nil && !regexp.MustCompile(test.want).MatchString(err.Error())) {
				t.Errorf("Close: %v; want %q", err, test.want)
			}
			if test.job != "" {
				err := <-answered
				if test.job == "slow" && err != nil {
					t.Errorf("the call in flight: %v; want success", err)
				}
				if test.job != "slow" && !store.IsUnknown(err) {
					t.Errorf("the call in flight: %v; want an unknown outcome", err)
				}
			}

			if again := c.Close(); again != err {
				t.Errorf("second Close: %v; want the same result as the first", again)
			}
			await.ProcessExit(t, pid)
			if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("%s still exists after Close", dir)
			}
		})
	}
}

func TestCloseWhileThePluginIsBeingStarted(t *testing.T) {
	fire := filepath.Join(t.TempDir(), "fire")
	c := open(t, testPlugin(t, "plugin", map[string]any{"do": "exit if there is " + fire}))
	os.WriteFile(fire, nil, 0o600)
	syscall.Kill(c.PID(), syscall.SIGKILL)

	answered := make(chan error, 1)
	go func() {
		for {
			_, err := c.Claim(context.Background(), claim("a"))
			if !errors.Is(err, store.ErrUnknown) { // it may have been sent before the death
				answered <- err
				return
			}
		}
	}()

	for { // until it has failed to start
		c.mu.Lock()
		failures := c.breaker.failures
		c.mu.Unlock()
		if failures > 1 {
			break
		}
		time.Sleep(time.Millisecond)
	}

	begin := time.Now()
	if err := c.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	if took := time.Since(begin); took > 5*time.Second {
		inconclusive.Errorf(t, "Close took %v; nothing is there to be waited for", took)
	}
	if err := <-answered; !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, errClosed) {
		t.Errorf("the call that waited: %v; want ErrNotApplied", err)
	}
}
