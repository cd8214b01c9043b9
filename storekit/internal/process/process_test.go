//go:build unix

package process

import (
	"bufio"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

func discardedOutput() *pluginlog.Output {
	return pluginlog.NewOutput(pluginlog.NewQueue(slog.New(slog.DiscardHandler), func(int) {}))
}

// startScript runs a shell script as go-plugin would, and returns the first line that it prints.
func startScript(t *testing.T, script string) (*Process, string) {
	t.Helper()
	p := New("/bin/sh", "sh", []string{"-c", script}, discardedOutput())
	r := p.Runner([]string{"PATH=" + os.Getenv("PATH")})
	if err := r.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)

	line, err := bufio.NewReader(r.Stdout()).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return p, strings.TrimSpace(line)
}

func awaitDone(t *testing.T, p *Process) {
	t.Helper()
	if !wait.ClosedWithin(await.Timeout, p.Done()) {
		t.Fatalf("the process has not ended after %v", await.Timeout)
	}
}

func TestProcessExitsWhenLifelineIsClosed(t *testing.T) {
	p, line := startScript(t, `echo "fd $`+EnvLifeline+`"; read line <&3; echo goodbye >&2; exit 7`)
	if line != "fd 3" || p.FirstLine() != line {
		t.Errorf("go-plugin read %q, and FirstLine is %q; want \"fd 3\"", line, p.FirstLine())
	}

	pid := p.PID()
	p.CloseLifeline()
	awaitDone(t, p)
	if exit := p.Exit(); exit.PID != pid || exit.Status != "exit status 7" || exit.At.IsZero() {
		t.Errorf("Exit is %+v; want exit status 7 of process %d", exit, pid)
	}
	if text := p.DescribeExit(); !strings.Contains(text, "exit status 7") || !strings.HasSuffix(text, "\tgoodbye") {
		t.Errorf("DescribeExit is %q; want the status and the last output", text)
	}
	if p.PID() != 0 {
		t.Errorf("PID is %d after the exit; want 0", p.PID())
	}
}

func TestKillForEndsGroupAndKeepsFirstReason(t *testing.T) {
	p, line := startScript(t, "sleep 600 & echo $!; wait")
	child, err := strconv.Atoi(line)
	if err != nil {
		t.Fatal(err)
	}

	p.KillFor("it hung")
	p.KillFor("it was unreachable")
	awaitDone(t, p)
	await.ProcessExit(t, child)
	if got, want := p.DescribeExit(), "the plugin ended: it hung"; got != want {
		t.Errorf("DescribeExit is %q; want %q", got, want)
	}
}

func TestKillPreventsStart(t *testing.T) {
	p := New("/bin/sh", "sh", []string{"-c", "exit"}, discardedOutput())
	p.Kill()
	if err := p.Runner(nil).Start(t.Context()); err == nil {
		t.Error("the process was started after Kill")
	}
	awaitDone(t, p)
}
