//go:build linux || darwin

package shell

import (
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A command may search the process list for a word, to find out whether a program is running.
func TestWatchdogShowsNoWordsInProcessList(t *testing.T) {
	const unusedSession = 1 << 30 // above the highest process id
	f := newFixture(t)
	w, err := startWatchdog(unusedSession, time.Second, f.runner.lifeline, &output{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.stop()

	for _, word := range []string{"collect", "sleep", "watchdog"} {
		if slices.ContainsFunc(w.cmd.Args, func(arg string) bool { return strings.Contains(arg, word) }) {
			t.Errorf("the arguments of the watchdog contain %q", word)
		}
	}
}

func TestWatchdogKillsInEveryShell(t *testing.T) {
	for _, name := range []string{"dash", "bash", "busybox"} {
		t.Run(name, func(t *testing.T) {
			path, err := exec.LookPath(name)
			if err != nil {
				t.Skip(err)
			}

			command := exec.Command(systemShell, "-c", "trap '' TERM; echo; exec sleep 20")
			command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			ready, err := command.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := command.Start(); err != nil {
				t.Fatal(err)
			}
			ready.Read(make([]byte, 1))

			// The watchdog's input is empty, as after the death of this process.
			args := []string{"sh", "-c", watchdogScript, "sh", strconv.Itoa(command.Process.Pid), "10"}
			(&exec.Cmd{Path: path, Args: args}).Run()

			command.Wait()
			if got := command.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != syscall.SIGKILL {
				t.Errorf("the command ended with %v, want SIGKILL", command.ProcessState)
			}
		})
	}
}
