package shell

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// stateZombie is SZOMB in sys/proc.h.
const stateZombie = 5

// sessionExists reports whether the first process group of a session has processes, including zombies.
func sessionExists(id int) bool { return syscall.Kill(-id, 0) != syscall.ESRCH }

// sessionMembers returns the processes of the first process group of a session, including zombies.
func sessionMembers(id int) []int {
	processes, _ := unix.SysctlKinfoProcSlice("kern.proc.pgrp", id)
	var members []int
	for _, p := range processes {
		members = append(members, int(p.Proc.P_pid))
	}
	return members
}

func isZombie(pid int) bool {
	p, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	return err == nil && p.Proc.P_stat == stateZombie
}

// children returns nil, because descendants are followed only on Linux.
func children(int) []int { return nil }
