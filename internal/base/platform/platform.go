// Package platform hides how Windows differs from Unix in the names of programs and environment
// variables, and in socket errors.
package platform

import (
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// Windows reports whether this program was built for Windows.
const Windows = runtime.GOOS == "windows"

// Executable returns the file name of a program. On Windows, it adds ".exe" if name lacks it.
func Executable(name string) string {
	if Windows && !hasExeSuffix(name) {
		return name + ".exe"
	}
	return name
}

// ProgramName returns the last element of a program's path. On Windows, it removes ".exe".
func ProgramName(path string) string {
	name := filepath.Base(path)
	if Windows && hasExeSuffix(name) {
		return strings.TrimSuffix(name, filepath.Ext(name))
	}
	return name
}

func hasExeSuffix(name string) bool {
	return strings.EqualFold(filepath.Ext(name), ".exe")
}

// MayExecute reports whether a file's mode allows executing it. Every mode does on Windows, which
// has no execute bits.
func MayExecute(mode fs.FileMode) bool {
	return Windows || mode&0o111 != 0
}

// HasSeparator reports whether name contains a slash or, on Windows, a backslash.
func HasSeparator(name string) bool {
	return strings.Contains(filepath.ToSlash(name), "/")
}

// SameEnvName reports whether a and b name the same environment variable. Windows ignores case, and
// usually spells PATH as "Path".
func SameEnvName(a, b string) bool {
	if Windows {
		return strings.EqualFold(a, b)
	}
	return a == b
}

// winsockCodes maps constants of package syscall to the errors that Windows returns instead.
var winsockCodes = map[syscall.Errno]syscall.Errno{
	syscall.ECONNABORTED: 10053, // WSAECONNABORTED
	syscall.ECONNRESET:   10054, // WSAECONNRESET
	syscall.ECONNREFUSED: 10061, // WSAECONNREFUSED
}

// IsSocketError is like [errors.Is], but on Windows it also matches the Winsock equivalent of code.
func IsSocketError(err error, code syscall.Errno) bool {
	if errors.Is(err, code) {
		return true
	}

	equivalent, ok := winsockCodes[code]
	return Windows && ok && errors.Is(err, equivalent)
}
