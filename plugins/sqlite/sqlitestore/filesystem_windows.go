package sqlitestore

import (
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// statFilesystem distinguishes a network share or a mapped drive from a local disk.
func statFilesystem(dir string) (filesystem, error) {
	root, err := windows.UTF16PtrFromString(filepath.VolumeName(dir) + `\`)
	if err != nil {
		return filesystem{}, err
	}

	if windows.GetDriveType(root) == windows.DRIVE_REMOTE {
		return filesystem{name: "a remote drive", fit: fitNetwork}, nil
	}
	return filesystem{name: "a local drive"}, nil
}

func hardLinks(fs.FileInfo) uint64 { return 1 }

func readable(string) error { return nil } // SQLite reports the error when it opens the file

func isMountPoint(string) bool { return false }
