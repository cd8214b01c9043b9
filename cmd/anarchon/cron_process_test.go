//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

func TestCronTreatsSIGQUITLikeSIGTERM(t *testing.T) {
	const job = `{name: a, schedule: "@every 1s", command: "echo >>started; until [ -e go ]; do sleep 0.05; done; echo >>finished"}`
	p := startCronProcess(t, cronDir(t, job), nil)
	p.awaitLines("started", 1)

	p.Signal(syscall.SIGQUIT)
	p.awaitLog("shutting down")
	if err := os.WriteFile(filepath.Join(p.dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	p.AwaitSuccess()
	if p.read("finished") == "" {
		t.Error("the command did not finish within the grace period")
	}
}

func TestCronKeepsBackgroundWorkUntilItEnds(t *testing.T) {
	for _, stop := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		t.Run(stop.String(), func(t *testing.T) {
			const job = `{name: a, schedule: "@every 1s", command: "nohup sleep 600 & echo $! >>pids; echo started"}`
			p := startCronProcess(t, cronDir(t, job), nil, "-grace", "100ms")
			p.awaitLines("pids", 3)
			if _, isAlive := liveParent(strings.Fields(p.read("pids"))[0]); !isAlive {
				t.Error("the first run's background work did not outlive two later slots")
			}

			output := p.awaitLog("command output")
			run := p.awaitLog("run started")
			if output["slot"] != run["slot"] {
				t.Errorf("the output has the slot %v, want %v", output["slot"], run["slot"])
			}

			p.Signal(stop)
			await.Until(t, "the process to exit", p.HasExited)
			for text := range strings.FieldsSeq(p.read("pids")) {
				pid, err := strconv.Atoi(text)
				if err != nil {
					t.Fatal(err)
				}
				await.ProcessExit(t, pid)
			}
		})
	}
}
