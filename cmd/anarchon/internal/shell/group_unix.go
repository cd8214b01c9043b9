//go:build linux || darwin

package shell

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"syscall"
	"time"
)

// Polling for the end of a group backs off from minPollInterval to maxPollInterval.
const (
	minPollInterval = 2 * time.Millisecond
	maxPollInterval = 250 * time.Millisecond
)

// group is the set of a command's processes. Its methods must not be called concurrently.
type group struct {
	log *slog.Logger
	// sessions holds the shell's session and, once termination has begun, those of its descendants.
	// Each poll removes the sessions that have ended, because their ids can be reused.
	sessions      []*session
	watchdog      *watchdog
	startWatchdog func() (*watchdog, error)
	watchdogErr   error         // why the watchdog could not be replaced
	exited        chan struct{} // closed when the shell has exited
	exitErr       error         // valid after exited is closed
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

// poll reports whether condition became true before ctx was done.
func (g *group) poll(ctx context.Context, condition func() bool) bool {
	for interval := minPollInterval; !condition(); interval = min(2*interval, maxPollInterval) {
		select {
		case <-ctx.Done():
			return condition()
		case <-g.watchdog.died:
			g.replaceWatchdog()
		case <-time.After(interval):
		}
	}
	return true
}

func (g *group) isEmpty() bool {
	g.sessions = slices.DeleteFunc(g.sessions, (*session).hasEnded)
	return len(g.sessions) == 0 && g.shellExited()
}

// findProcesses updates the members of the sessions, and adds the sessions of their descendants.
func (g *group) findProcesses() {
	for i := 0; i < len(g.sessions); i++ { // also visits the sessions that the loop appends
		g.sessions[i].refresh()
		for _, id := range g.sessions[i].childSessions() {
			hasID := func(s *session) bool { return s.id == id }
			if !slices.ContainsFunc(g.sessions, hasID) {
				g.sessions = append(g.sessions, &session{id: id})
			}
		}
	}
}

func (g *group) signal(sig syscall.Signal) {
	for _, s := range g.sessions {
		s.signal(sig)
	}
}

// terminate sends SIGTERM, and SIGKILL after killAfter. It reports whether all processes have
// exited. Otherwise it has logged the processes that it has no permission to kill.
func (g *group) terminate(killAfter time.Duration) bool {
	g.findProcesses()
	g.signal(syscall.SIGTERM)
	g.signal(syscall.SIGCONT) // A stopped process cannot handle SIGTERM.

	ctx, cancel := context.WithTimeout(context.Background(), killAfter)
	defer cancel()
	if g.poll(ctx, g.isEmpty) {
		return true
	}

	// Repeat SIGKILL until all processes have exited, or one turns out to be unkillable.
	g.findProcesses()
	var unkillable []int
	g.poll(context.Background(), func() bool {
		if g.kill() {
			return true
		}
		for _, s := range g.sessions {
			unkillable = append(unkillable, s.unkillable()...)
		}
		return len(unkillable) > 0
	})

	if len(unkillable) > 0 {
		g.log.Error("command's processes cannot be killed: they belong to another user", "pids", unkillable,
			"remedy", "kill them as root; replace sudo with a user column and -system, or make the command exit on SIGTERM")
	}
	return len(unkillable) == 0
}

// kill sends SIGKILL, and reports whether all processes have exited.
func (g *group) kill() bool {
	g.signal(syscall.SIGKILL)
	return g.isEmpty()
}

// replaceWatchdog starts a new watchdog. If that fails, it terminates the group, because the command
// could otherwise outlive this process.
func (g *group) replaceWatchdog() {
	g.watchdog.stop()
	replacement, err := g.startWatchdog()
	if err != nil {
		g.watchdogErr = err
		g.watchdog.died = nil
		g.terminate(g.watchdog.killAfter)
		return
	}

	g.watchdog = replacement
	g.log.Warn("command's watchdog died and was restarted")
}

// shellError returns the exit error of the shell, which must have exited.
func (g *group) shellError() error {
	if g.exitErr != nil && g.watchdogErr != nil {
		return fmt.Errorf("%w; its watchdog died and could not be replaced: %v", g.exitErr, g.watchdogErr)
	}
	return g.exitErr
}
