//go:build linux || darwin

package shell

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// RunAsInit returns immediately unless this is process 1. Process 1 starts the program again as its
// child, forwards signals to the child, reaps orphans, and exits with the child's status. Reaping
// needs a separate process, because it would otherwise take exit statuses that os/exec waits for.
//
// Call RunAsInit before starting any process or reading standard input.
func RunAsInit() {
	if os.Getpid() != 1 {
		return
	}

	code, err := superviseChild()
	if err != nil {
		fmt.Fprintf(os.Stderr, "anarchon: cannot act as process 1: %v; use an init process, such as docker run --init\n", err)
		code = 1
	}
	os.Exit(code)
}

// superviseChild runs a copy of this program and returns its exit code, or 128 plus the signal that
// ended it.
func superviseChild() (int, error) {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM, syscall.SIGUSR1, syscall.SIGUSR2)

	path, err := os.Executable()
	if err != nil {
		return 0, err
	}
	child, err := os.StartProcess(path, os.Args, &os.ProcAttr{
		Files: []*os.File{os.Stdin, os.Stdout, os.Stderr},
		// Without its own session, the child would receive a terminal's Ctrl-C twice.
		Sys: &syscall.SysProcAttr{Setsid: true},
	})
	if err != nil {
		return 0, err
	}

	go func() {
		for s := range signals {
			child.Signal(s)
		}
	}()

	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case err != nil && err != syscall.EINTR:
			return 0, fmt.Errorf("wait for children: %w", err)
		case pid == child.Pid && status.Signaled():
			return 128 + int(status.Signal()), nil
		case pid == child.Pid:
			return status.ExitStatus(), nil
		}
	}
}
