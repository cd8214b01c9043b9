package shell

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
)

// groupMembers returns the processes of a group, except zombies. It returns nil without /proc.
func groupMembers(groupID int) []int {
	entries, _ := os.ReadDir("/proc")
	var members []int
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		if id, err := syscall.Getpgid(pid); err != nil || id != groupID {
			continue
		}
		// The state follows the name, which is in parentheses and may contain any character.
		stat, err := os.ReadFile("/proc/" + entry.Name() + "/stat")
		if err == nil && !bytes.HasPrefix(stat[bytes.LastIndexByte(stat, ')')+1:], []byte(" Z")) {
			members = append(members, pid)
		}
	}
	return members
}
