package hosttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// startService starts an instance whose job runs forever. attr configures its process.
func startService(t *testing.T, file string, stdin *os.File, attr *syscall.SysProcAttr) *proc.Process {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command(self, file)
	cmd.Env = append(os.Environ(), envRole+"=instance")
	cmd.Stdin = stdin
	cmd.SysProcAttr = attr
	return proc.Start(t, cmd)
}

// awaitEvent returns the next line in which the service reports the event.
func awaitEvent(service *proc.Process, what string) hostprog.Line {
	for {
		if l, err := hostprog.ParseLine([]byte(service.Line())); err == nil && l.What == what {
			return l
		}
	}
}

// processTree returns a process and all its descendants.
func processTree(pid int) []int {
	pids := []int{pid}
	for i := 0; i < len(pids); i++ {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pids[i]))
		for _, f := range files {
			b, _ := os.ReadFile(f)
			for child := range strings.FieldsSeq(string(b)) {
				if n, err := strconv.Atoi(child); err == nil {
					pids = append(pids, n)
				}
			}
		}
	}
	return pids
}

// However a service is stopped, it hands over its running jobs while the plugin is still alive, and
// no process is left afterwards.
func TestStopSignals(t *testing.T) {
	for _, test := range []struct {
		name string
		stop func(t *testing.T, service *proc.Process, terminal *os.File)
	}{
		{"Ctrl-C in a terminal", func(t *testing.T, _ *proc.Process, terminal *os.File) {
			const ctrlC = 0x03 // which the terminal converts to SIGINT
			if _, err := terminal.Write([]byte{ctrlC}); err != nil {
				t.Fatal(err)
			}
		}},
		{"the terminal is closed", func(t *testing.T, _ *proc.Process, terminal *os.File) {
			terminal.Close() // SIGHUP
		}},
		{"SIGTERM to every process, as systemd does by default", func(t *testing.T, service *proc.Process, _ *os.File) {
			// Signal the plugin first, or it might already have exited.
			for _, pid := range slices.Backward(processTree(service.Cmd.Process.Pid)) {
				syscall.Kill(pid, syscall.SIGTERM)
			}
		}},
		{"all three to every process, twice", func(t *testing.T, service *proc.Process, _ *os.File) {
			pids := processTree(service.Cmd.Process.Pid)
			for range 2 {
				for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
					for _, pid := range slices.Backward(pids) {
						syscall.Kill(pid, sig)
					}
				}
			}
		}},
		{"SIGTERM to the group", func(t *testing.T, service *proc.Process, _ *os.File) {
			syscall.Kill(-service.Cmd.Process.Pid, syscall.SIGTERM)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			terminal, tty := openTerminal(t)
			file := newFile(t)

			// Start a new session with a controlling terminal, like a login shell.
			service := startService(t, file, tty, &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 0})
			tty.Close()

			started := awaitEvent(service, "started")
			pids := processTree(service.Cmd.Process.Pid)
			if len(pids) != 2 {
				t.Fatalf("processes %d; want the service and its plugin", pids)
			}

			test.stop(t, service, terminal)
			interrupted := awaitEvent(service, "interrupted")
			if !interrupted.Handed || interrupted.Token != started.Token {
				t.Errorf("the run ended as %+v; want it handed over", interrupted)
			}

			service.AwaitSuccess()
			pluginPID := pids[1]
			await.ProcessExit(t, pluginPID)

			// Check this explicitly: on a fast machine, a plugin that died of the signal would be
			// restarted in time for the handover.
			if strings.Contains(service.Stderr(), "plugin is down") {
				t.Error("the signal reached the plugin")
			}

			c := open(t, sqlite(file))
			h, err := c.History(t.Context(), store.HistoryRequest{Job: "long", Limit: 1})
			if err != nil || len(h.Attempts) != 1 {
				t.Fatalf("History = %+v, %v; want one attempt", h.Attempts, err)
			}
			if !h.Attempts[0].HandedOver {
				t.Errorf("attempt = %+v, want it handed over", h.Attempts[0])
			}
			if got := int64(h.Attempts[0].Token); got != started.Token {
				t.Errorf("Token = %d, want %d", got, started.Token)
			}
		})
	}
}
