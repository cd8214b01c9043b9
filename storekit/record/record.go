// Package record builds a lease backend on any store that can read and write several records
// atomically, such as a SQL database, an embedded key-value store or a locked file. A store
// that offers only compare-and-set on single records works too; see [Cells].
//
// A backend author implements the two methods of [Store] and describes in a [Plugin] how to
// open the store. This package supplies the rest: the protocol's rules (core/rules), the stored
// format, claim ids, history and its trimming, recalls, pauses, control records, pruning, batches,
// error classes, and the hooks that the conformance suite needs.
// docs/backends/writing-a-backend.md is the tutorial, and
// examples/mybackend is a template to copy.
//
// The first check of the conformance suite, contract/record, calls the methods of a [Store] or of
// [Cells] directly and names the method that breaks its contract.
//
// # Stored data
//
// Keys and values are human-readable text:
//
//	format                                             1
//	job.NAMESPACE.JOB                                  {"format":1,"job":"nightly","newest":…,"runs":[{"slot":…,"status":"running","holder":"web-1",…}]}
//	run.NAMESPACE.JOB.2026-12-21.02-30-00.000.000001   {"format":1,"job":"nightly","slot":…,"status":"success","holder":"web-1",…}
//	claim.NAMESPACE.ID                                 {"format":1,"job":"nightly"}
//	control.NAMESPACE.KEY                              {"format":1,"key":"job/nightly","version":3,"value":"{…}"}
//
// A job's record holds the state that decides claims. It grows with the number of unfinished
// runs, not with the history, because each ended attempt has a record of its own. With [Cells],
// the job's record is wrapped in an envelope that also holds the most recent requests.
//
// Dots in names are escaped. In production, every range and every prefix of [Cells.Keys] stays within
// one value of a key's first two parts, such as job.prod, so a partitioned store can use those as its
// partition key. The conformance suite also lists the whole store, for which a scan is enough, and
// writes keys with other numbers of parts.
//
// One key can be a prefix of another, such as job.prod.mail and job.prod.mail/daily. In a store that
// treats "/" as a directory separator, replace it with a character that keys never contain, such as "!".
//
// # Limits
//
// The check contract/record fails on a store that cannot handle these sizes:
//
//   - Keys of 250 characters, and values of 999,999 bytes or the limit of a [SizeLimiter].
//   - With [Store], 500 records written or deleted in one step, 200 ranges in one read, and 1,050
//     records in one range.
//   - With [Cells], 300 keys in one Get or Keys, whose records total 2.4 MB.
//
// Reads have no size limit in production. All calls for one request must return within 10 s.
//
// # Connections
//
// After a failover, a connection can stay open and deliver nothing. Close a connection on which a call
// timed out, because the next call could also read the late response as its own, or enable the driver's
// pings. Go's HTTP/2 and gRPC clients do neither by default. For net/http, set Transport.HTTP2 to
//
//	&http.HTTP2Config{SendPingTimeout: 2 * time.Second, PingTimeout: 3 * time.Second}
//
// # Source files
//
// The files txn_*.go run requests on a [Store], and cas_*.go run them on [Cells]. The other
// files are shared by both.
package record

import (
	"context"
	"errors"
	"os"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Record is a key and the value that a store keeps under it.
type Record struct {
	// Key has 1 to 250 characters from a-z, 0-9 and - _ . / =. Keys have no upper-case letters, so
	// they stay distinct in a store that ignores case.
	Key string
	// Data is UTF-8 JSON text of less than 1 MB. In a write, empty Data deletes the record, and
	// deleting a record that does not exist is not an error.
	Data []byte
}

// Range selects the records with From <= key < To. Keys are compared byte by byte (in SQL, use
// VARBINARY or COLLATE "C"). From and To need not be valid keys.
//
// Most ranges select the single key From: their To is From + "-", and no character of a key sorts
// before "-". A sweep reads one such range for each job, so do not spend a round trip on each.
type Range struct {
	From, To string // From is inclusive and To is exclusive
	Limit    int    // the maximum number of records; if fewer match, all are selected
	Last     bool   // select the Limit highest keys instead of the Limit lowest
}

// Store is the interface that a transactional store implements. Its methods are called
// concurrently. If a Store also implements [io.Closer], it is closed when the backend closes.
//
// # Errors
//
// A read that fails must return an error, never fewer records. A Store may return its driver's
// errors unchanged. An error from Read, and an error from a Step in which decide returned no
// records, is reported as [store.ErrNotApplied]. After decide has returned records, an error means
// that the outcome is unknown, unless it wraps one of the following. Return these only if it is
// certain that nothing was or will be written:
//
//   - [store.ErrNotApplied]: the requests fail.
//   - [ErrAgain]: the step is retried.
//   - [ErrHeld]: the step is retried, or split into one step per job.
//
// # Clock
//
// Step and Read return the time of one clock that all instances share, normally the server's, in
// Unix milliseconds. It must be read during the call and after the records. Do not use a time that
// is fixed at the start of the transaction, such as now() in PostgreSQL, because a step may wait a
// long time for its locks.
type Store interface {
	// Step runs one atomic read-modify-write transaction. In this order, it must:
	//
	//  1. Lock the keys in lock, in the given order, including keys that have no record.
	//  2. Read the ranges in read, seeing every write of the steps that held those locks before.
	//  3. Read the store's clock.
	//  4. Call decide with the records and the time.
	//  5. Write either all of the records that decide returns or none, and commit.
	//
	// The locks are held until the writes are visible to other steps. If decide returns an error or
	// no records, Step writes nothing and returns that error, or nil. Step must not return nil
	// without calling decide. The ranges and the writes may include keys that are not in lock;
	// those keys need no lock of their own.
	//
	// Locking more than lock, up to the whole store, is correct but slower. A key that has no
	// record may stay unlocked if Step detects conflicts instead. Step must then fail with
	// [ErrAgain] if another step creates that record
	//
	//   - before this step writes the same key, or
	//   - before this step reads the clock, unless the key begins with "claim.".
	//
	// When Step returns nil after a write, that write and all earlier writes of the same records
	// must be durable. Other steps may see a write before it is durable.
	//
	// A stalled or dead process must not hold its locks for longer than a lease, even if its
	// connection stays open. Set idle_in_transaction_session_timeout on PostgreSQL, or wait_timeout
	// during a step on MySQL. If a server has no such timeout, use [Cells], which holds no locks.
	// Step should stop waiting for a lock when ctx is done.
	Step(ctx context.Context, lock []string, read []Range, decide Decide) error

	// Read returns the records in the ranges, in any order, and then reads the clock. It must see
	// every step that completed before the call, so it must not use a lagging replica, and it must
	// not wait for the locks of a step. It may read all ranges from one snapshot, or one after
	// another in the given order.
	Read(ctx context.Context, read []Range) (found []Record, now int64, err error)
}

// Decide computes the writes of a step. found holds the records of all ranges, in any order, and
// may contain duplicates. now is the store's clock in Unix milliseconds, read after the locks were
// acquired and the records were read.
type Decide = func(found []Record, now int64) (write []Record, err error)

// ErrAgain means that the store definitely rolled a step back and that a retry may succeed, for
// example after a deadlock or a serialization failure (MySQL 1213; PostgreSQL 40P01 and 40001). For a
// lock timeout, return [ErrHeld].
var ErrAgain = errors.New("the store rolled the transaction back")

// ErrHeld means that a step wrote nothing because it did not acquire a lock in time. A [Store]
// should return it when the server's own lock timeout expires (MySQL 1205; PostgreSQL 55P03). The
// backend then evaluates the jobs of a batch separately, so that one locked job does not fail the others.
var ErrHeld = errors.New("record: timed out waiting for a lock; another transaction holds the job, or the store is slow")

// Plugin describes a backend that is built on a [Store].
type Plugin struct {
	Name, Version string
	Options       []storekit.Option // in addition to "namespace" and "create", which every backend has
	// Open connects to the store and creates any missing tables or buckets, unless the option
	// "create" is false, as it is for the commands that only read. It must then refuse a missing
	// store with an error that contains "create=false". In the description it sets
	// Product, Settings and Warnings from what it observes, and WriterClock if the time comes from
	// the machine that runs the plugin; this package fills in the rest. The conformance suite's
	// contract check may call Open a second time in one process; if the backend does not support
	// that, Open should return an error rather than exit.
	//
	// If the server is down or still starting, the error should wrap [store.ErrUnavailable], so that
	// the host can wait for the server. Go's own dial errors and timeouts need no wrapping, but many
	// drivers replace them. Do not wrap an error that waiting cannot fix, such as a wrong password.
	//
	// The commands recognize a missing store by "create=false", so keep that text out of other errors.
	// In an error or a warning, put a command to copy on a line of its own, after a tab, and quote its
	// words with single quotes, because a log escapes double quotes.
	Open func(ctx context.Context, cfg storekit.Config) (Store, store.Description, error)
}

// Serve runs p as a plugin process, like [storekit.Serve]. It is all that main needs to call.
func Serve(p Plugin) {
	if isTamperCommand(os.Args[1:]) {
		os.Exit(tamperMain(p, os.Args[2:]))
	}
	storekit.Serve(p.New)
}

// New returns an unconfigured backend. It is a [storekit.Factory].
func (p Plugin) New(env storekit.Env) storekit.Backend { return &backend{plugin: p, log: env.Logger} }
