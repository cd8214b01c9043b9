package subject

import (
	"fmt"
	"syscall"
)

// mountMemory mounts a tmpfs of size bytes on dir.
func mountMemory(dir string, size int) error {
	return syscall.Mount("conformance", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=0700", size))
}

func unmount(dir string) error { return syscall.Unmount(dir, 0) }
