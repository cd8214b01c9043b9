package hosttest

import (
	"bufio"
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
)

// service is an instance in a process of its own.
type service struct {
	cmd   *exec.Cmd
	lines chan hostprog.Line
	log   bytes.Buffer // valid once lines is closed
	seen  []hostprog.Line
}

// startService starts an instance whose job runs forever. attr configures its process.
func startService(t *testing.T, file string, stdin *os.File, attr *syscall.SysProcAttr) *service {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	s := &service{cmd: exec.Command(self, file), lines: make(chan hostprog.Line, 1000)}
	s.cmd.Env = append(os.Environ(), envRole+"=instance")
	s.cmd.Stdin, s.cmd.Stderr, s.cmd.SysProcAttr = stdin, &s.log, attr
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() {
		s.cmd.Process.Kill()
		<-ended
	})
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if l, err := hostprog.ParseLine(lines.Bytes()); err == nil {
				s.lines <- l
			}
		}
		s.cmd.Wait()
		close(s.lines)
	}()
	return s
}

// await waits for a line.
func (s *service) await(t *testing.T, what string) hostprog.Line {
	t.Helper()
	late := time.After(waitTimeout)
	for {
		select {
		case l, ok := <-s.lines:
			if !ok {
				t.Fatalf("the service exited (%v) before it printed %q: %+v\n%s", s.cmd.ProcessState, what, s.seen, &s.log)
			}
			s.seen = append(s.seen, l)
			if l.What == what {
				return l
			}
		case <-late:
			inconclusive.Fatalf(t, "the service does not say %q: %+v", what, s.seen)
		}
	}
}

// wait waits for the process to exit.
func (s *service) wait(t *testing.T) {
	t.Helper()
	late := time.After(waitTimeout)
	for {
		select {
		case l, ok := <-s.lines:
			if !ok {
				return
			}
			s.seen = append(s.seen, l)
		case <-late:
			inconclusive.Fatalf(t, "the service does not end: %+v", s.seen)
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
		stop func(t *testing.T, s *service, terminal *os.File)
	}{
		{"Ctrl-C in a terminal", func(t *testing.T, _ *service, terminal *os.File) {
			if _, err := terminal.Write([]byte{3}); err != nil { // the terminal converts Ctrl-C to SIGINT
				t.Fatal(err)
			}
		}},
		{"the terminal is closed", func(t *testing.T, _ *service, terminal *os.File) {
			terminal.Close() // SIGHUP
		}},
		{"SIGTERM to every process, as systemd does by default", func(t *testing.T, s *service, _ *os.File) {
			// Signal the plugin first, or it might already have exited.
			for _, pid := range slices.Backward(processTree(s.cmd.Process.Pid)) {
				syscall.Kill(pid, syscall.SIGTERM)
			}
		}},
		{"all three to every process, twice", func(t *testing.T, s *service, _ *os.File) {
			pids := processTree(s.cmd.Process.Pid)
			for range 2 {
				for _, sig := range []syscall.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM} {
					for _, pid := range slices.Backward(pids) {
						syscall.Kill(pid, sig)
					}
				}
			}
		}},
		{"SIGTERM to the group", func(t *testing.T, s *service, _ *os.File) {
			syscall.Kill(-s.cmd.Process.Pid, syscall.SIGTERM)
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			terminal, line := openTerminal(t)
			file := newFile(t)
			// Start a new session with a controlling terminal, like a login shell.
			s := startService(t, file, line, &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 0})
			line.Close()
			started := s.await(t, "started")
			pids := processTree(s.cmd.Process.Pid)
			if len(pids) != 2 {
				t.Fatalf("processes %d; want the service and its plugin", pids)
			}
			test.stop(t, s, terminal)
			l := s.await(t, "interrupted")
			if !l.Handed || l.Token != started.Token {
				t.Errorf("the run ended as %+v; want it handed over", l)
			}
			s.wait(t)
			if s.cmd.ProcessState.ExitCode() != 0 {
				t.Errorf("the service exited with %v\n%s", s.cmd.ProcessState, &s.log)
			}
			await.ProcessExit(t, pids[1])
			// Check this explicitly: on a fast machine, a plugin that died of the signal would be
			// restarted in time for the handover.
			if strings.Contains(s.log.String(), "plugin is down") {
				t.Errorf("the signal reached the plugin:\n%s", &s.log)
			}

			c := open(t, sqlite(file))
			h, err := c.History(t.Context(), store.HistoryRequest{Job: "long", Limit: 1})
			if err != nil || len(h.Attempts) != 1 || !h.Attempts[0].HandedOver || int64(h.Attempts[0].Token) != started.Token {
				t.Errorf("history: %+v, %v; want the attempt to be handed over", h.Attempts, err)
			}
		})
	}
}
