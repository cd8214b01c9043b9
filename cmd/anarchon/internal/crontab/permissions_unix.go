//go:build unix

package crontab

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// openFlags includes O_NONBLOCK, because opening a named pipe would wait for a writer.
const openFlags = os.O_RDONLY | syscall.O_NONBLOCK

// checkPermissions applies the rules of cron to a directory entry, which may be a symbolic link, and
// to its file. It also trusts the user of this process, who can already run any of its commands.
func checkPermissions(entry, file fs.FileInfo) error {
	const rule = "it must be owned by root or by the user of anarchon cron"
	owner := func(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
	isTrusted := func(info fs.FileInfo) bool { return owner(info) == 0 || owner(info) == os.Geteuid() }
	switch {
	case !isTrusted(file):
		return fmt.Errorf("the file is owned by user ID %d; %s; change the owner with chown", owner(file), rule)
	case !isTrusted(entry):
		return fmt.Errorf("the symbolic link is owned by user ID %d; %s; change the owner with chown -h", owner(entry), rule)
	case file.Mode()&0o022 != 0:
		return fmt.Errorf("the file has mode %04o; it must be writable only by its owner; change the mode with chmod go-w",
			uint32(file.Mode().Perm()))
	}
	return nil
}

// CheckWorldWritable returns an error if this process is root, and every user can write the regular
// file at path. The mode does not count on a read-only mount, such as a ConfigMap with defaultMode 0777.
func CheckWorldWritable(path string) error {
	info, err := os.Stat(path)
	isWorldWritable := err == nil && info.Mode().IsRegular() && info.Mode()&0o002 != 0
	if !isWorldWritable || os.Geteuid() != 0 || errors.Is(unix.Access(path, unix.W_OK), unix.EROFS) {
		return nil
	}
	return fmt.Errorf("%s: the file has mode %04o, so every user could run commands as root; "+
		"change the mode with chmod go-w, or mount the file read-only", path, uint32(info.Mode().Perm()))
}
