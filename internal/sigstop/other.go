//go:build !unix

package sigstop

import (
	"errors"
	"os"
)

// Freeze and Thaw are supported only on Unix.
func Freeze(int) error { return errors.ErrUnsupported }
func Thaw(int) error   { return errors.ErrUnsupported }

// Alive reports whether the process exists.
func Alive(pid int) bool {
	_, err := os.FindProcess(pid)
	return err == nil
}
