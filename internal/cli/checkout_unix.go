//go:build unix

package cli

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
)

// hasTrustedOwner reports whether trusted users own both dir and its go.mod. The directory alone
// proves nothing, because everyone can write to root's /tmp.
func hasTrustedOwner(dir string) bool {
	dirInfo, err := os.Stat(dir)
	if err != nil {
		return false
	}
	modInfo, err := os.Lstat(filepath.Join(dir, "go.mod")) // anyone can link to a trusted go.mod
	if err != nil {
		return false
	}
	return isTrustedUser(ownerOf(dirInfo)) && isTrustedUser(ownerOf(modInfo))
}

// isTrustedUser reports whether the user already decides which code this process runs.
func isTrustedUser(uid int) bool {
	calledSudo := strconv.Itoa(uid) == os.Getenv("SUDO_UID")
	return uid == 0 || uid == os.Geteuid() || calledSudo || canReplaceProgram(uid)
}

// canReplaceProgram reports whether the user owns this program or a directory above it.
func canReplaceProgram(uid int) bool {
	self, err := os.Executable()
	if err != nil {
		return false
	}

	for _, path := range pathAndParents(self) {
		if info, err := os.Stat(path); err == nil && ownerOf(info) == uid {
			return true
		}
	}
	return false
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
