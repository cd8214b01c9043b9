//go:build linux || darwin

package shell

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"syscall"
	"time"
)

// Polling for the end of a group backs off from minPollInterval to maxPollInterval.
const (
	minPollInterval = 2 * time.Millisecond
	maxPollInterval = 100 * time.Millisecond
)

// group is the process group of a command. Its methods must be called from one goroutine.
type group struct {
	id       int
	log      *slog.Logger
	shell    *os.Process
	lifeline *lifeline
	// watchdog is reaped only by close or after its replacement has started, which reserves id.
	watchdog    *watchdog
	watchdogErr error         // why the watchdog could not be replaced
	exited      chan struct{} // closed when the shell has exited
	exitErr     error         // valid after exited is closed
	// subgroups are the groups that descendants of the shell led when termination began. No watchdog
	// reserves their ids, so each poll removes the groups that have become empty.
	subgroups []int
}

// waitForShell reports whether the shell exited before ctx was done.
func (g *group) waitForShell(ctx context.Context) bool {
	for {
		select {
		case <-g.exited:
			return true
		case <-ctx.Done():
			return g.shellExited()
		case <-g.watchdog.died:
			g.replaceWatchdog()
		}
	}
}

func (g *group) shellExited() bool {
	select {
	case <-g.exited:
		return true
	default:
		return false
	}
}

// waitUntilEmpty reports whether all processes but the watchdog exited before the timeout and
// before ctx was done.
func (g *group) waitUntilEmpty(ctx context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for interval := minPollInterval; !g.isEmpty(); interval = min(2*interval, maxPollInterval) {
		select {
		case <-ctx.Done():
			return g.isEmpty()
		case <-g.watchdog.died:
			g.replaceWatchdog()
		case <-time.After(interval):
		}
	}
	return true
}

func (g *group) isEmpty() bool {
	g.subgroups = slices.DeleteFunc(g.subgroups, func(id int) bool { return len(groupMembers(id)) == 0 })
	return g.shellExited() && len(g.subgroups) == 0 && !slices.ContainsFunc(groupMembers(g.id), func(pid int) bool {
		return pid != g.watchdog.cmd.Process.Pid
	})
}

// terminate sends SIGTERM and waits up to timeout for the processes to exit.
func (g *group) terminate(timeout time.Duration) {
	g.subgroups = subgroups(g.id) // The shell's id is the group's id, so it has not been reused.
	g.signal(syscall.SIGTERM)
	g.signal(syscall.SIGCONT) // A stopped process cannot handle SIGTERM.
	g.waitUntilEmpty(context.Background(), timeout)
}

func (g *group) signal(s syscall.Signal) {
	syscall.Kill(-g.id, s)
	for _, id := range g.subgroups {
		syscall.Kill(-id, s)
	}
}

func (g *group) kill() {
	g.signal(syscall.SIGKILL)
	g.shell.Kill() // The shell may have moved to another group.
}

// replaceWatchdog starts a new watchdog. If that fails, it kills the group, because the command
// could otherwise outlive this process.
func (g *group) replaceWatchdog() {
	replacement, err := startWatchdog(g.id, g.lifeline)
	if err != nil {
		g.watchdogErr = err
		g.watchdog.died = nil
		g.kill()
		return
	}
	g.watchdog.stop()
	g.watchdog = replacement
	g.log.Warn("command's watchdog died and was restarted")
}

// close kills what remains of the group and returns the shell's exit error.
func (g *group) close() error {
	g.kill()
	g.watchdog.stop()
	<-g.exited
	if g.exitErr != nil && g.watchdogErr != nil {
		return fmt.Errorf("%w; its watchdog died and could not be replaced: %v", g.exitErr, g.watchdogErr)
	}
	return g.exitErr
}
