// Package sqlitestore is a lease backend on one SQLite file: every instance of
// a service on one host opens the same file.
//
// Each verb is one transaction that takes the write lock before it reads
// (BEGIN IMMEDIATE), reads SQLite's clock, lets core/rules decide on the
// rows, writes what changed and commits to the disk. A batch is one transaction.
// See docs/backends/protocol.md for the rules.
//
// With cgo the package uses github.com/mattn/go-sqlite3. It uses modernc.org/sqlite without cgo,
// with the build tag anarchon_modernc, and in a program that imports that driver itself.
//
// The files: step.go is the I/O of a step, writer.go its transaction;
// sql/ has all SQL of the verbs; reader.go and recall.go answer recalls beside the
// writer; connect.go, format.go, path.go and filesystem.go are the checks at the start.
// scan.go says which columns go where.
package sqlitestore
