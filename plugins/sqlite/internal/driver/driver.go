// Package driver links one SQLite library into the program and hides which one it is:
// github.com/mattn/go-sqlite3 with cgo, and modernc.org/sqlite without cgo or with the build
// tag anarchon_modernc. The tag anarchon_nodriver leaves the import of the latter to the program.
package driver

import (
	"database/sql"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
)

// The names under which the libraries register with database/sql.
const (
	Mattn   = "sqlite3"
	Modernc = "sqlite" // also github.com/glebarez/go-sqlite, which wraps the same library
)

// Primary result codes; see https://sqlite.org/rescode.html.
const (
	Error    = 1
	Perm     = 3
	Busy     = 5
	Locked   = 6
	NoMem    = 7
	ReadOnly = 8
	IOErr    = 10
	Corrupt  = 11
	Full     = 13
	CantOpen = 14
	NotADB   = 26
)

// Name returns the database/sql driver to use. A program that imports modernc.org/sqlite gets
// that driver in every build, because the program may open the same file with it, and two
// libraries in one process release each other's POSIX locks.
func Name() string {
	if slices.Contains(sql.Drivers(), Modernc) {
		return Modernc
	}
	return Mattn
}

// Open opens a database with the driver that [Name] returns.
func Open(uri string) (*sql.DB, error) {
	if Linked == Modernc && Name() != Modernc {
		return nil, errors.New(`the program was built with the tag anarchon_nodriver, but imports no driver "sqlite"; ` +
			"import github.com/glebarez/go-sqlite, or build without the tag")
	}
	return sql.Open(Name(), uri)
}

// Code returns the extended result code of err, or 0 if err does not come from SQLite.
func Code(err error) int {
	type coded interface {
		error
		Code() int
	}
	if e, ok := errors.AsType[coded](err); ok {
		return e.Code()
	}
	return linkedCode(err)
}

// Several reports whether the program may contain more than one SQLite library. It checks the
// linked modules too, because some libraries do not register with database/sql.
func Several() bool {
	var modules []string
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, m := range info.Deps {
			modules = append(modules, m.Path)
		}
	}
	return countSQLite(sql.Drivers()) > 1 || countSQLite(modules) > 1
}

func countSQLite(names []string) (n int) {
	for _, name := range names {
		if strings.Contains(name, "sqlite") || strings.Contains(name, "libsql") {
			n++
		}
	}
	return n
}
