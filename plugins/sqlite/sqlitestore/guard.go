package sqlitestore

import (
	"fmt"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

// A guard protects the file from other code in this process. SQLite's POSIX locks belong to the
// process, so two libraries do not exclude each other, and any code that opens and closes the file,
// such as a backup job, releases the locks.
type guard interface {
	// lock calls begin, which starts a write transaction, and protects the transaction's write lock
	// until unlock. It does not wait; see isBusy. If the lock was lost before it could be protected,
	// lock calls rollback and reports the file as busy.
	lock(begin func() error, rollback func()) error
	// check returns an error if it is not safe to commit the current transaction.
	check() error
	// overwritten reports whether another database was copied over the file, as cp does. It can miss
	// such a copy. Unlike the other methods, it is safe for concurrent use.
	overwritten() bool
	// unlock follows the transaction.
	unlock()
	// close ends the protection and calls disconnect, which closes the last connection, in the
	// order that is safe.
	close(disconnect func() error) error
	// warnings describes missing protection.
	warnings() []string
}

// noGuard protects nothing. Its elements are its warnings.
type noGuard []string

func (noGuard) lock(begin func() error, _ func()) error { return begin() }
func (noGuard) check() error                            { return nil }
func (noGuard) overwritten() bool                       { return false }
func (noGuard) unlock()                                 {}
func (noGuard) close(disconnect func() error) error     { return disconnect() }
func (g noGuard) warnings() []string                    { return g }

// unguardedWarnings warns if the backend uses another driver than the one that it links, on a
// system where it can neither protect the file nor detect that the program uses both.
func unguardedWarnings(goos, linked, used string) []string {
	if goos == "linux" || goos == "windows" || linked == used {
		return nil
	}

	problem := fmt.Sprintf("the program also links the driver %q, "+
		"and on %s the backend cannot detect whether that driver opens the file", linked, goos)
	return []string{secondLibrary(problem).Error()}
}

// secondLibrary describes a problem with a second library, and adds the remedy.
func secondLibrary(problem string) error {
	return fmt.Errorf("%s; two SQLite libraries in one process break each other's locks: "+
		"open the file only with the database/sql driver %q, or run the plugin as a separate process instead of InProcess",
		problem, driver.Name())
}
