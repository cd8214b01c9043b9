package shell

import (
	"bytes"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// minScanInterval is the time from the end of one scan of /proc to the start of the next.
const minScanInterval = 50 * time.Millisecond

// lastScan is shared by all commands, so that the number of scans does not grow with their number.
var lastScan struct {
	sync.Mutex
	start, end time.Time
	sessions   map[int][]int // the processes of each session
}

// sessionExists reports whether a session may have processes, including zombies. It scans only on
// a kernel that has no faster way.
func sessionExists(id int) bool {
	switch {
	case syscall.Kill(-id, 0) != syscall.ESRCH: // The session's first process group exists.
		return true
	case !isIDInUse(id):
		return false
	case isIDInUse(math.MaxInt32): // No process has this id, so the kernel accepts every id.
		return len(sessionMembers(id)) > 0
	}
	return true
}

// isIDInUse is a variable so that a test can simulate a kernel on which it is always true.
var isIDInUse = acceptsOwner

// acceptsOwner reports whether F_SETOWN accepts id. No signal addresses a session, but current
// kernels accept an id only for as long as a process, group or session uses it.
func acceptsOwner(id int) bool {
	fd, err := unix.Eventfd(0, unix.EFD_CLOEXEC)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_, err = unix.FcntlInt(uintptr(fd), unix.F_SETOWN, id)
	return err == nil
}

// sessionMembers returns the visible processes of a session, including zombies, from a scan that
// started after the call.
func sessionMembers(id int) []int {
	called := time.Now()
	lastScan.Lock()
	defer lastScan.Unlock()

	if !lastScan.start.After(called) {
		time.Sleep(minScanInterval - time.Since(lastScan.end))
		lastScan.start = time.Now()
		lastScan.sessions = scanSessions()
		lastScan.end = time.Now()
	}
	return lastScan.sessions[id]
}

func scanSessions() map[int][]int {
	if !hasOwnProc() {
		return nil
	}

	sessions := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			if id, err := unix.Getsid(pid); err == nil {
				sessions[id] = append(sessions[id], pid)
			}
		}
	}
	return sessions
}

// hasOwnProc reports false if /proc is missing or belongs to another PID namespace, where the same
// ids denote other processes.
func hasOwnProc() bool {
	self, _ := os.Readlink("/proc/self")
	return self == strconv.Itoa(os.Getpid())
}

func isZombie(pid int) bool {
	// The state follows the name, which is in parentheses and may contain any character.
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	afterName := stat[bytes.LastIndexByte(stat, ')')+1:]
	return bytes.HasPrefix(afterName, []byte(" Z"))
}

// children returns the child processes of a process that sessionMembers returned.
func children(pid int) []int {
	var pids []int
	lists, _ := filepath.Glob("/proc/" + strconv.Itoa(pid) + "/task/*/children")
	for _, list := range lists {
		text, _ := os.ReadFile(list) // The thread may have exited.
		for word := range strings.FieldsSeq(string(text)) {
			if child, err := strconv.Atoi(word); err == nil {
				pids = append(pids, child)
			}
		}
	}
	return pids
}
