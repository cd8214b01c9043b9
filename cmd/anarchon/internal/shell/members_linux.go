package shell

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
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

// subgroups returns the process groups that descendants of a process lead. It returns nil if /proc
// is missing or belongs to another PID namespace, where the same ids denote other processes.
func subgroups(pid int) []int {
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) {
		return nil
	}
	var groups []int
	lists, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list) // The thread may have exited.
		for word := range strings.FieldsSeq(string(children)) {
			child, err := strconv.Atoi(word)
			if err != nil {
				continue
			}
			if id, err := syscall.Getpgid(child); err == nil && id == child {
				groups = append(groups, id)
			}
			groups = append(groups, subgroups(child)...)
		}
	}
	return groups
}
