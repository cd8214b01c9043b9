//go:build !linux

package sqlitestore

import (
	"database/sql"
	"runtime"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// SQLite's POSIX locks belong to the process. Two SQLite libraries in one program therefore do not
// exclude each other, and one releases the other's locks when it closes the file. Concurrent writers can
// then grant a slot twice or corrupt the database. Only Linux has a guard against that; see guard.

// newGuard cannot protect the file on this system, so it refuses a program that has imported a
// second working driver itself. Windows needs no guard, because its locks belong to a handle.
func newGuard(string) (guard, error) {
	if runtime.GOOS == "windows" || driver.Linked == driver.Mattn {
		return noGuard{}, nil
	}

	other, err := sql.Open(driver.Mattn, ":memory:")
	if err != nil {
		return noGuard{}, nil // not registered
	}
	defer other.Close()
	if other.Ping() != nil {
		return noGuard{}, nil // the stub that mattn/go-sqlite3 registers without cgo
	}

	return nil, secondLibrary(`the program also links the driver "sqlite3", which must be removed on ` + runtime.GOOS +
		` unless the build uses cgo without the tag anarchon_modernc`)
}

// newGuardIfOpen returns nil, because this system does not show whether the file is open.
func newGuardIfOpen(string) (guard, error) { return nil, nil }

// checkOneLibrary returns nil, because this system does not show whether the file is open.
func checkOneLibrary(string) error { return nil }

// checkSharedMemory returns nil, because this system does not show which files are mapped.
func checkSharedMemory(string) error { return nil }

// checkLogOwner returns nil, because no guard marks the -shm file on this system.
func checkLogOwner(string) error { return nil }

// keepLog does nothing, because closing a descriptor would release SQLite's locks. If the service stops
// between a reader's test for the log and its first read, the reader can therefore leave a -wal file.
func keepLog(string) (release func(), err error) { return func() {}, nil }
