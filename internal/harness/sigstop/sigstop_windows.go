package sigstop

import (
	"errors"
	"syscall"
)

// Freeze and Thaw are supported only on Unix.
func Freeze(int) error { return errors.ErrUnsupported }
func Thaw(int) error   { return errors.ErrUnsupported }

// Alive reports whether the process is running. A process that has exited can still be opened while
// any handle to it remains.
func Alive(pid int) bool {
	process, err := syscall.OpenProcess(syscall.SYNCHRONIZE, false, uint32(pid))
	if err != nil {
		return errors.Is(err, syscall.ERROR_ACCESS_DENIED) // the process belongs to another user
	}
	defer syscall.CloseHandle(process)

	state, _ := syscall.WaitForSingleObject(process, 0)
	return state == syscall.WAIT_TIMEOUT
}
