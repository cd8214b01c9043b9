package sigstop

import (
	"bytes"
	"fmt"
	"os"
	"strings"
)

// Process identifies a process even after the system has given its id to another process or
// thread. A busy machine with 32,768 ids does that within minutes.
type Process struct {
	PID   int
	start string // the start time according to /proc, or empty if it was not readable
}

// Identify returns the process that has the id pid now.
func Identify(pid int) Process { return Process{PID: pid, start: startTime(pid)} }

// Alive is like the function [Alive], but returns false if the id now belongs to another process.
// Without /proc, Alive cannot detect a reused id.
func (p Process) Alive() bool { return Alive(p.PID) && startTime(p.PID) == p.start }

// startTime returns the field starttime of proc_pid_stat(5), or "" if it cannot be read.
func startTime(pid int) string {
	const index = 19 // among the fields after the command name
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= index {
		return ""
	}
	return fields[index]
}
