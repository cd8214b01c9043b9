package sqlitestore

import (
	"fmt"
	"strings"

	"golang.org/x/sys/unix"
)

// statFilesystem returns the file system that contains dir.
func statFilesystem(dir string) (filesystem, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return filesystem{}, fmt.Errorf("statfs %s: %w", dir, err)
	}

	name := unix.ByteSliceToString(st.Fstypename[:])
	isLocal := st.Flags&unix.MNT_LOCAL != 0
	return filesystem{name: name, fit: classifyMount(name, isLocal)}, nil
}

// classifyMount returns the fitness of a mount, given the name of its type and its flag MNT_LOCAL.
func classifyMount(name string, isLocal bool) fitness {
	// FUSE and the shared folders of a virtual machine can have the flag wherever their data is.
	name = strings.ToLower(name)
	mayBeShared := strings.Contains(name, "fuse") || strings.Contains(name, "virtiofs")

	switch {
	case name == "tmpfs":
		return fitVolatile
	case !isLocal || mayBeShared:
		return fitSuspect
	default:
		return fitGood
	}
}

func readable(string) error { return nil } // SQLite reports the error when it opens the file

func isMountPoint(string) bool { return false }
