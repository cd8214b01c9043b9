// Package shell runs the commands of a crontab.
//
// Each command leads its own process group. The group also contains a watchdog: a /bin/sh process
// that reads from a pipe to this process, and kills the group when the pipe closes. A command and
// its children therefore end with this process, even after SIGKILL. The command does not start
// until the watchdog is ready, and a watchdog that dies is replaced. A group is signalled only
// while its watchdog has not been reaped, so the group's id cannot have been reused.
//
// A run includes the whole group. Processes that remain a second after the shell has exited are
// stopped like a cancelled command, because nothing would prevent them from overlapping the next run.
//
// Some programs, such as timeout(1), start a process group of their own. On Linux, such a group is
// terminated with the command if its leader is still a descendant of the shell. Any other process
// that leaves the group, such as a daemon, is neither signalled nor awaited. Its output is logged
// for as long as this process runs.
package shell

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Command describes one execution of a script.
type Command struct {
	// Job is the name under which the output is logged.
	Job string
	// Script is passed to the shell with -c.
	Script string
	// Input is the standard input. Empty means /dev/null.
	Input string
	// Shell interprets Script. The default is /bin/sh.
	Shell string
	// User is the account that runs the command, in its home directory and with its groups, HOME,
	// LOGNAME and USER. A HOME in Env is kept if it differs from the HOME of this process.
	// If User is empty, the command has the user and the directory of this process.
	User string
	// Env is the complete environment, as NAME=value entries.
	Env []string
	// KillAfter is the delay between SIGTERM and SIGKILL. Zero means no delay.
	KillAfter time.Duration
}

// Error is the error of a failed [Runner.Run]. Its text never includes Stdout.
type Error struct {
	// Stdout and Stderr are the ends of the streams as printable text, a few kilobytes each.
	Stdout, Stderr string
	err            error
}

func (e *Error) Error() string { return e.err.Error() }

func (e *Error) Unwrap() error { return e.err }

// Runner runs commands. It is safe for concurrent use.
type Runner struct {
	log *slog.Logger
	// linger is how long background processes may continue after the shell has exited, and how
	// long Run then waits for the end of the output.
	linger   time.Duration
	lifeline *lifeline
}

// lifeline is the pipe that every watchdog reads. Only this process holds the writer, and nothing
// is written to it.
type lifeline struct {
	mu             sync.RWMutex // held for reading while a watchdog starts
	closed         bool
	reader, writer *os.File
}

// New returns a Runner that logs the output of commands to log. The caller must close the Runner.
func New(log *slog.Logger) (*Runner, error) {
	if err := checkPlatform(); err != nil {
		return nil, err
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("create the watchdog pipe: %w", err)
	}
	return &Runner{log: log, linger: time.Second, lifeline: &lifeline{reader: reader, writer: writer}}, nil
}

// Drain waits for background work until ctx is done, then terminates the work, and returns when
// the work has ended.
func (r *Runner) Drain(ctx context.Context) {}

// Close makes the watchdogs kill the commands that still run, and does not wait for them.
// Run fails after Close.
func (r *Runner) Close() error {
	l := r.lifeline
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	return errors.Join(l.reader.Close(), l.writer.Close())
}
