//go:build unix

package screen

import "golang.org/x/sys/unix"

// enableEscapes returns true, because a terminal on Unix needs no setup.
func enableEscapes() bool { return true }

// isInBackground reports whether another process group, such as the shell's, owns the terminal.
func isInBackground(fd int) bool {
	owner, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	if err != nil { // fd is not the controlling terminal, so job control does not apply
		return false
	}

	own, err := unix.Getpgid(0)
	return err == nil && owner != own
}
