//go:build cgo && !anarchon_modernc

package driver

import (
	"errors"

	// This build must not import modernc.org/sqlite: github.com/glebarez/go-sqlite registers
	// the same driver name, and a program with both panics before main.
	"github.com/mattn/go-sqlite3"
)

// Linked is the driver that this package imports.
const Linked = Mattn

func linkedCode(err error) int {
	if e, ok := errors.AsType[sqlite3.Error](err); ok {
		return max(int(e.ExtendedCode), int(e.Code))
	}
	return 0
}
