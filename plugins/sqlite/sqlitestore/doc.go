// Package sqlitestore is a lease backend on one SQLite file: every instance of
// a service on one host opens the same file.
//
// Each write request is one transaction. It takes the write lock before it reads
// (BEGIN IMMEDIATE), reads SQLite's clock, applies core/rules to the rows, writes
// the changes and commits them to disk. A batch shares one transaction.
// See docs/backends/protocol.md for the rules.
//
// With cgo the package uses github.com/mattn/go-sqlite3. It uses modernc.org/sqlite without cgo,
// with the build tag anarchon_modernc, and in a program that imports that driver itself.
//
// The file writer.go runs transactions, and step.go reads and writes a job within one.
// reader.go, recall.go and jobs.go serve reads concurrently with the writer. The SQL is in
// sql/, and scan.go maps its columns to fields. connect.go, format.go, path.go and
// filesystem.go hold the startup checks.
package sqlitestore
