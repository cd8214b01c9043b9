package await

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// ProcessExit waits until the process with the given id has exited. A zombie counts
// as exited, because the new parent of an orphan may be slow to reap it. After
// [Timeout], ProcessExit kills the process, so that it does not outlive the test,
// and ends the test.
func ProcessExit(t testing.TB, pid int) {
	t.Helper()
	process, err := os.FindProcess(pid)
	if err != nil {
		t.Fatalf("find process %d: %v", pid, err)
	}
	defer process.Release()

	exited := poll(Timeout, func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // Only Linux has this file.
		isZombie := strings.Contains(string(stat), ") Z ")
		err := process.Signal(syscall.Signal(0))
		return errors.Is(err, os.ErrProcessDone) || isZombie
	})
	if !exited {
		_ = process.Kill()
		inconclusive.Fatalf(t, "process %d is still running after %v", pid, Timeout)
	}
}
