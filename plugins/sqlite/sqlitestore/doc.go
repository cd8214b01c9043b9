// Package sqlitestore keeps a scheduler's jobs in one SQLite file, for a service whose instances
// all run on one host. It is a lease store: if an instance crashes, another instance takes its runs
// over.
//
// Most services import only the package embed, which runs the backend in a child process, and pass
// the result of [storekit.Open] to core.New:
//
//	import _ "github.com/anarchon-go/anarchon/plugins/sqlite/embed"
//
//	plugin, err := storekit.Open(ctx, storekit.Plugin{
//		URL:       "sqlite:/var/lib/billing/jobs.db",
//		Namespace: "billing",
//	})
//	if err != nil {
//		return err
//	}
//	defer plugin.Close()
//
//	scheduler, err := core.New(plugin, core.Options{})
//
// To run the backend in the service's own process, import this package instead, and also set
// [storekit.Plugin.InProcess] to [New].
//
// Every instance opens the same file. The directory must exist, and the first start creates the
// file.
//
// With cgo the package uses github.com/mattn/go-sqlite3. It uses modernc.org/sqlite without cgo,
// with the build tag anarchon_modernc, and in a program that imports that driver itself.
//
// See docs/stores/sqlite.md for the options and the limits.
package sqlitestore

// # Implementation notes
//
// Each write request is one transaction. It takes the write lock before it reads
// (BEGIN IMMEDIATE), reads SQLite's clock, applies core/rules to the rows, writes
// the changes and commits them to disk. A batch shares one transaction.
// See docs/backends/protocol.md for the rules.
//
// The file writer.go runs transactions, and step.go reads and writes a job within one.
// reader.go, recall.go and jobs.go serve reads concurrently with the writer. The SQL is in
// sql/, and scan.go maps its columns to fields. connect.go, format.go, path.go and
// filesystem.go hold the startup checks.
