//go:build linux || darwin

package shell

import (
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// session is a Unix session that a command started. Its id is also that of its first process group.
type session struct {
	id      int
	members []int // the running processes that the last scan found
}

// refresh updates s.members, and reports whether the session has processes, but only zombies.
func (s *session) refresh() (onlyZombies bool) {
	all := sessionMembers(s.id)
	s.members = slices.DeleteFunc(slices.Clone(all), isZombie)
	return len(all) > 0 && len(s.members) == 0
}

// isRunning reports whether pid is a process of the session that has not exited.
func (s *session) isRunning(pid int) bool {
	id, err := unix.Getsid(pid)
	return err == nil && id == s.id && !isZombie(pid)
}

// hasEnded reports whether all processes have exited. It scans only if the session still exists
// although its known members have exited.
func (s *session) hasEnded() bool {
	if !sessionExists(s.id) {
		return true
	}
	if slices.ContainsFunc(s.members, s.isRunning) {
		return false
	}

	// One scan can miss a child whose parent exits during the scan.
	for range 2 {
		if onlyZombies := s.refresh(); !onlyZombies {
			return false
		}
	}
	return true
}

// signal sends sig once to each known process group of the session.
func (s *session) signal(sig syscall.Signal) {
	groups := []int{s.id}
	for _, pid := range s.members {
		if id, err := syscall.Getpgid(pid); err == nil && !slices.Contains(groups, id) && s.isRunning(pid) {
			groups = append(groups, id)
		}
	}

	for _, id := range groups {
		syscall.Kill(-id, sig)
	}
}

// unkillable returns the known processes that this process has no permission to signal. If /proc
// hides the processes, it returns the negated id of their group, as kill(1) accepts it.
func (s *session) unkillable() []int {
	if len(s.members) == 0 && syscall.Kill(-s.id, 0) == syscall.EPERM {
		return []int{-s.id}
	}
	return slices.DeleteFunc(slices.Clone(s.members), func(pid int) bool {
		return syscall.Kill(pid, 0) != syscall.EPERM || !s.isRunning(pid)
	})
}

// childSessions returns the sessions that children of the known members lead, as under su(1).
func (s *session) childSessions() []int {
	var ids []int
	for _, pid := range s.members {
		for _, child := range children(pid) {
			if id, err := unix.Getsid(child); err == nil && id == child {
				ids = append(ids, id)
			}
		}
	}
	return ids
}
