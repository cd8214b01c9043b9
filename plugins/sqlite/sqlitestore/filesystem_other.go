//go:build !linux && !darwin && !windows

package sqlitestore

import (
	"errors"
	"io/fs"
	"runtime"
)

// statFilesystem is not implemented on this system. The caller turns the error into a warning.
func statFilesystem(string) (filesystem, error) {
	return filesystem{}, errors.New("not checked on " + runtime.GOOS)
}

func hardLinks(fs.FileInfo) uint64 { return 1 }

func readable(string) error { return nil } // SQLite reports the error when it opens the file

func isMountPoint(string) bool { return false }
