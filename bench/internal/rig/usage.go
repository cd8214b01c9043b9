package rig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// ContainerCPU reads a container's CPU time from cgroup v1 or v2.
func ContainerCPU(ctx context.Context, c *containers.Container) (time.Duration, error) {
	const script = "cat /sys/fs/cgroup/cpuacct/cpuacct.usage 2>/dev/null || " +
		"sed -n 's/usage_usec //p' /sys/fs/cgroup/cpu.stat | sed 's/$/000/'"
	used, err := c.Exec(ctx, "sh", "-c", script)
	if err != nil {
		return 0, err
	}
	return parseCPU(used)
}

// ProcessCPU returns the CPU time of a process, rounded down to 10 ms.
func ProcessCPU(pid int) (time.Duration, error) { return readProc(pid, "stat", parseStat) }

// Memory is the proportional set size of a process in bytes. That measure divides each shared page
// among the processes that map it.
type Memory struct {
	Total int64

	// Anonymous is the part of Total that no file backs, such as heap and stacks. The rest is mostly
	// pages of the executable, which the kernel can reclaim.
	Anonymous int64
}

// ProcessMemory returns the memory of a process.
func ProcessMemory(pid int) (Memory, error) { return readProc(pid, "smaps_rollup", parsePSS) }

// parseCPU parses a number of nanoseconds.
func parseCPU(used string) (time.Duration, error) {
	ns, err := strconv.ParseInt(strings.TrimSpace(used), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("CPU time of the container: %w", err)
	}
	return time.Duration(ns), nil
}

// Tick is the unit of CPU times in /proc (USER_HZ is 100).
const Tick = 10 * time.Millisecond

// readProc reads and parses a file in the /proc directory of a process.
func readProc[T any](pid int, file string, parse func(string) (T, error)) (value T, err error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return value, fmt.Errorf("measuring memory and CPU time needs Linux with /proc: %w", err)
	}
	return parse(string(text))
}

// parseStat returns the sum of the user and system CPU times in the text of /proc/PID/stat.
func parseStat(stat string) (time.Duration, error) {
	// The second field, the program's name in parentheses, may hold anything.
	_, afterName, _ := strings.CutLast(stat, ")")
	fields := strings.Fields(afterName)
	if len(fields) < 13 {
		return 0, fmt.Errorf("%q has %d fields; want 13", stat, len(fields))
	}

	const utime, stime = 11, 12 // indexes after the name; see proc_pid_stat(5)
	user, err1 := strconv.ParseInt(fields[utime], 10, 64)
	system, err2 := strconv.ParseInt(fields[stime], 10, 64)
	return time.Duration(user+system) * Tick, errors.Join(err1, err2)
}

// parsePSS parses the text of /proc/PID/smaps_rollup, whose unit is 1,024 bytes.
func parsePSS(maps string) (Memory, error) {
	total, err1 := ParseField(maps, "Pss")
	anonymous, err2 := ParseField(maps, "Pss_Anon")
	return Memory{Total: total << 10, Anonymous: anonymous << 10}, errors.Join(err1, err2)
}

// ParseField returns the non-zero number in the line "name: number" of text.
func ParseField(text, name string) (n int64, err error) {
	_, value, _ := strings.Cut("\n"+text, "\n"+name+":")
	if _, err := fmt.Sscanf(value, "%d", &n); err != nil || n == 0 {
		return 0, fmt.Errorf("%q has no non-zero field %s", text, name)
	}
	return n, nil
}
