//go:build linux || darwin || dragonfly || freebsd || netbsd || openbsd

package process

import (
	"io/fs"
	"os"
	"syscall"
)

// lockDir locks a directory until the returned file is closed or this process exits. It returns nil
// if the lock is already held or the file system does not support locking directories.
func lockDir(path string) *os.File {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		f.Close()
		return nil
	}
	return f
}

func ownedByUs(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(st.Uid) == os.Geteuid()
}
