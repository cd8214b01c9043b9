//go:build !unix

package crontab

import (
	"io/fs"
	"os"
)

const openFlags = os.O_RDONLY

// checkPermissions accepts every file, because this system has no Unix owners and modes, and runs no commands.
func checkPermissions(_, _ fs.FileInfo) error { return nil }

// CheckWorldWritable accepts every file, like checkPermissions.
func CheckWorldWritable(string) error { return nil }
