package sqlitestore

import (
	"context"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// errs makes the errors of calls. Only a failed COMMIT is unknown: its record may have
// reached the disk before the failure was told.
var errs = backend.Errors{Backend: "sqlite", Hint: remedy}

// remedy says what a result code means for the operator, and what to do.
func remedy(err error) string {
	code := driver.Code(err)
	if code == 0 {
		return ""
	}
	text := map[int]string{
		driver.Busy:     locked,
		driver.Locked:   locked,
		driver.Full:     "the disk or a quota is full; free space",
		driver.ReadOnly: unwritable,
		driver.Perm:     unwritable,
		driver.CantOpen: "the file, or the -wal or -shm beside it, could not be opened or made, maybe on a read-only file system; instances must be able to write the file and its directory",
		driver.IOErr:    "the disk failed a read or a write; see the kernel's log, and free space if it is full",
		driver.Corrupt:  "the file is damaged; stop all instances, keep a copy, and restore a backup",
		driver.NotADB:   "the file holds something that is no SQLite database, or an encrypted one; name another file",
		driver.NoMem:    "out of memory",
	}[codeOf(err)]
	return strings.TrimSuffix(fmt.Sprintf("SQLite code %d: %s", code, text), ": ")
}

const (
	locked     = "another connection held the lock all the while; look for a stuck transaction, a backup or an sqlite3 shell on the file, or raise busyTimeout"
	unwritable = "the file or its file system is read-only for this user; instances must be able to write the file and to make files beside it"
)

// isBusy reports whether somebody else holds the lock, so that asking again
// soon is right.
func isBusy(err error) bool {
	return codeOf(err) == driver.Busy
}

// overdue classes a call that was given up before anything was written.
func overdue(ctx context.Context) error {
	return fmt.Errorf("%w: sqlite: given up before the commit: %w", store.ErrNotApplied, context.Cause(ctx))
}

// codeOf is the result code of SQLite (sqlite.org/rescode.html) without its extension; 0 for
// an error that is none of SQLite's.
func codeOf(err error) int {
	return driver.Code(err) & 0xff
}

func wrap(doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", doing, err)
}

// ErrNoCgo was why a backend of a build without cgo can't be configured.
//
// Deprecated: it can, and nothing returns this error.
var ErrNoCgo = fmt.Errorf("%w: sqlite: built without cgo", store.ErrNotApplied)
