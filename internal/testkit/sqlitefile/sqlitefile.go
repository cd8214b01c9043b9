// Package sqlitefile lets a test read or lock the file of a SQLite store.
package sqlitefile

import (
	"database/sql"
	"slices"
	"testing"
)

// Open opens a database until the end of the test. It uses the driver that the backend has linked,
// which depends on whether there is a C compiler.
func Open(t testing.TB, source string) *sql.DB {
	t.Helper()
	driver := "sqlite3"
	if slices.Contains(sql.Drivers(), "sqlite") {
		driver = "sqlite"
	}

	db, err := sql.Open(driver, source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}
