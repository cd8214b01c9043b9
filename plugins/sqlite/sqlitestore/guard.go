package sqlitestore

import (
	"fmt"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// A guard protects the file from a second SQLite library in this process. POSIX locks belong
// to the process, so two libraries do not exclude each other, and a library that closes the
// file releases the other library's locks.
type guard interface {
	// lock precedes a write transaction. It does not wait; see isBusy.
	lock() error
	// check returns an error if it is not safe to commit the current transaction.
	check() error
	// unlock follows the transaction.
	unlock()
	// release ends the protection. It must precede the close of the last connection, which
	// otherwise cannot checkpoint and remove the write-ahead log.
	release()
}

// noGuard is the guard of a program that has only one SQLite library.
type noGuard struct{}

func (noGuard) lock() error  { return nil }
func (noGuard) check() error { return nil }
func (noGuard) unlock()      {}
func (noGuard) release()     {}

// secondLibrary describes a problem with a second library, and adds the remedy.
func secondLibrary(problem string) error {
	return fmt.Errorf("%s; two SQLite libraries in one process break each other's locks: open the file only with the database/sql driver %q, or run the plugin as a separate process instead of InProcess", problem, driver.Name())
}
