//go:build unix

// Package sigstop suspends and resumes processes, so that tests can simulate a stall. It also
// checks whether a process is alive.
package sigstop

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// stopTimeout bounds how long a process may take to stop. A thread that is blocked on disk I/O
// stops only when the I/O completes.
const stopTimeout = 10 * time.Second

// The states of a thread that does not run; see proc_pid_stat(5).
const (
	stateStopped = 'T'
	stateTraced  = 't'
	stateZombie  = 'Z'
	stateDead    = 'X'
)

// Freeze sends SIGSTOP to a process and waits until all its threads have stopped. Waiting is
// necessary because the signal is asynchronous, so the process could still respond to a request.
// Without /proc, Freeze does not wait. A process that exits after the signal counts as stopped, but
// a process that does not exist is an error.
func Freeze(pid int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return fmt.Errorf("stop process %d: %w", pid, err)
	}

	for deadline := time.Now().Add(stopTimeout); hasRunningThread(pid); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			return fmt.Errorf("process %d still runs %v after SIGSTOP", pid, stopTimeout)
		}
	}
	return nil
}

// Thaw resumes a stopped process.
func Thaw(pid int) error { return syscall.Kill(pid, syscall.SIGCONT) }

// hasRunningThread reports whether any thread of the process has neither stopped nor exited.
func hasRunningThread(pid int) bool {
	stats, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	for _, file := range stats {
		stat, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has exited
		}
		switch parseState(stat) {
		case stateStopped, stateTraced, stateZombie, stateDead:
			continue
		}
		return true
	}
	return false
}

// parseState returns the state letter of a stat file.
func parseState(stat []byte) rune {
	fields := statFields(stat)
	if len(fields) == 0 {
		return stateDead
	}
	return rune(fields[0][0])
}

// Alive reports whether the process exists and is not a zombie. It returns false for pid 0.
func Alive(pid int) bool {
	if pid <= 0 || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return false
	}

	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err != nil || parseState(stat) != stateZombie // without /proc, rely on the result of Kill
}
