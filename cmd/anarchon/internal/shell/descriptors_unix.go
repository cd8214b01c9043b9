//go:build linux || darwin

package shell

import (
	"os"
	"os/exec"
	"strconv"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// maxProbedDescriptor bounds the search on a system that cannot list descriptors, such as a chroot
// without /proc.
const maxProbedDescriptor = 1 << 16

// withholdDescriptors keeps the descriptors that this process has inherited from cmd, because they
// may hold secrets, as with -store @/dev/fd/7. Setting close-on-exec instead would also take them
// from the commands of this process's own user.
func withholdDescriptors(cmd *exec.Cmd) {
	cmd.ExtraFiles = make([]*os.File, maxInheritedDescriptor()-syscall.Stderr) // the child closes each nil entry
}

// maxInheritedDescriptor returns the highest descriptor that survives an exec, and at least that of
// standard error. The result does not change, because Go opens every file with close-on-exec.
var maxInheritedDescriptor = sync.OnceValue(func() int {
	for fd := maxOpenDescriptor(); fd > syscall.Stderr; fd-- {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		if err == nil && flags&unix.FD_CLOEXEC == 0 {
			return fd
		}
	}
	return syscall.Stderr
})

// maxOpenDescriptor returns the highest open descriptor, or maxProbedDescriptor if that is unknown.
func maxOpenDescriptor() int {
	entries, err := os.ReadDir("/dev/fd")
	if err != nil || len(entries) == 0 {
		return maxProbedDescriptor
	}

	highest := 0
	for _, entry := range entries {
		fd, _ := strconv.Atoi(entry.Name())
		highest = max(highest, fd)
	}
	return highest
}
