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
	const index = 19 // in the result of statFields
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := statFields(stat)
	if len(fields) <= index {
		return ""
	}
	return fields[index]
}

// statFields returns the fields of a stat file that follow the command name; see proc_pid_stat(5).
// The command name may itself contain spaces and parentheses.
func statFields(stat []byte) []string {
	return strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
}
