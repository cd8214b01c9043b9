package shell

import "golang.org/x/sys/unix"

// stateZombie is SZOMB in sys/proc.h.
const stateZombie = 5

// groupMembers returns the processes of a group, except zombies. It returns nil if the query fails.
func groupMembers(groupID int) []int {
	processes, _ := unix.SysctlKinfoProcSlice("kern.proc.pgrp", groupID)
	var members []int
	for _, p := range processes {
		if p.Proc.P_stat != stateZombie {
			members = append(members, int(p.Proc.P_pid))
		}
	}
	return members
}

// subgroups returns nil, because descendants are followed only on Linux.
func subgroups(int) []int { return nil }
