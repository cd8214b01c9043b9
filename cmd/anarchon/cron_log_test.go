//go:build linux || darwin

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// startCronWithLogPipe starts a daemon that logs to a pipe, and returns the pipe's only reader.
func startCronWithLogPipe(t *testing.T, dir string, flags ...string) (*cronProcess, *os.File) {
	t.Helper()
	path := filepath.Join(dir, "log")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}

	cmd := cronCommand(t, dir, nil, flags...)
	cmd.Path = "/bin/sh"
	cmd.Args = append([]string{"sh", "-c", `exec "$@" 2>log`, "sh"}, cmd.Args...)
	p := &cronProcess{Process: proc.Start(t, cmd), t: t, dir: dir}

	pipe, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { pipe.Close() })
	return p, pipe
}

func TestCronOutlivesTheReaderOfItsLog(t *testing.T) {
	// The command prints more than the pipe and the daemon's queue hold. It then records the exit
	// status of a program that writes to a closed pipe.
	const job = `{name: a, schedule: every 1s, command: "echo >>started; until [ -e release ]; do sleep 0.05; done; seq 20000; { yes; echo $? >>status; } | true"}`
	for _, reader := range []string{"exits", "stalls"} {
		t.Run(reader, func(t *testing.T) {
			t.Parallel()
			dir := cronDir(t, job)
			p, log := startCronWithLogPipe(t, dir)
			p.awaitLines("started", 1)

			if reader == "exits" {
				log.Close()
			}
			cmdtest.WriteFile(t, filepath.Join(dir, "release"), "")
			p.awaitLines("status", 2)
			if got := p.read("status"); !strings.HasPrefix(got, "141\n") {
				t.Errorf("the exit statuses are %q, want 141 for the default action of SIGPIPE", got)
			}

			p.Signal(syscall.SIGTERM)
			p.AwaitSuccess()
		})
	}
}

// The command ends long before the reader has read its output.
func TestCronGivesASlowReaderTheGracePeriod(t *testing.T) {
	t.Parallel()
	dir := cronDir(t, `{name: a, schedule: every 1s, command: "echo >>started; until [ -e release ]; do sleep 0.05; done; seq 2000"}`)
	p, pipe := startCronWithLogPipe(t, dir, "-grace", "2m")
	p.awaitLines("started", 1)
	p.Signal(syscall.SIGTERM)
	cmdtest.WriteFile(t, filepath.Join(dir, "release"), "")

	var log strings.Builder
	for err := error(nil); err == nil; {
		time.Sleep(time.Second)               // reading the whole log takes about 10 s
		_, err = io.CopyN(&log, pipe, 32<<10) // more than the daemon's queue holds
	}
	p.AwaitSuccess()
	if n := strings.Count(log.String(), "command output"); n < 2000 {
		t.Errorf("the log has %d lines of output, want 2000", n)
	}
}
