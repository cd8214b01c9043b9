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
	// close ends the protection and calls disconnect, which closes the last connection, in the
	// order that is safe.
	close(disconnect func() error) error
}

// unguardedWarnings warns if the backend uses another driver than the one that it links, on a
// system where it can neither protect the file nor detect that the program uses both.
func unguardedWarnings(goos, linked, used string) []string {
	if goos == "linux" || goos == "windows" || linked == used {
		return nil
	}
	return []string{secondLibrary(fmt.Sprintf("the program also links the driver %q, and on %s the backend cannot detect whether that driver opens the file", linked, goos)).Error()}
}

// secondLibrary describes a problem with a second library, and adds the remedy.
func secondLibrary(problem string) error {
	return fmt.Errorf("%s; two SQLite libraries in one process break each other's locks: open the file only with the database/sql driver %q, or run the plugin as a separate process instead of InProcess", problem, driver.Name())
}
