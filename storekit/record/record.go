// Package record makes a lease backend of any store that can read and write records in
// an atomic step: a SQL transaction, an embedded key-value store, a locked file. One that
// can only write a record if it is unchanged does, too: [Cells].
//
// The author implements [Store], two methods, and says how it is opened: [Plugin]. The
// package keeps the protocol's rules (core/rules), the format of what is stored, claim
// ids, history and its trimming, recalls, batches, the classes of errors, and what the
// conformance suite asks for. docs/writing-a-backend.md leads through it, and
// examples/mybackend is one to copy.
//
// # What lies in the store
//
// Keys and data are text that people can read:
//
//	format                                             1
//	job.NAMESPACE.JOB                                  {"format":1,"job":"nightly","newest":…,"runs":[{"slot":…,"status":"running","holder":"web-1",…}]}
//	run.NAMESPACE.JOB.2026-12-21.02-30-00.000.000001   {"format":1,"job":"nightly","slot":…,"status":"success","holder":"web-1",…}
//	claim.NAMESPACE.ID                                 {"format":1,"job":"nightly"}
//
// A job's record holds what decides: it grows with the runs that go on, not with the
// history. Each attempt that is over has a record of its own. In [Cells] the job's record
// has a frame, with what was asked last.
package record

import (
	"context"
	"errors"
	"os"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// Record is what a store keeps under a key.
type Record struct {
	// Key has 1 to 250 characters of a-z, 0-9, and - _ . / =, and differs from all others
	// also where case is ignored.
	Key string
	// Data is JSON text in UTF-8, below 1 MB. Empty: remove the record; there may be none.
	Data []byte
}

// Range asks for records whose key is at least From and below To, compared byte by byte
// (in SQL: VARBINARY, or COLLATE "C"): the first Limit of them, or the last.
type Range struct {
	From, To string
	Limit    int
	Last     bool
}

// Store is all that is asked of a store. Its methods are called from many goroutines at
// once. An error needs no class: one that comes after decide returned records leaves open
// if they were written, unless it is a [store.ErrNotApplied]; an [ErrAgain] has the step
// done again, and an [ErrHeld] has the jobs of a batch judged one by one.
//
// One that is an io.Closer is closed at the end.
type Store interface {
	// Step is one atomic step: begin; lock the keys, in this order, also those that have no
	// record yet; read; read the store's clock; call decide; write all that it returns, and
	// make it last. If that is nothing, or an error, nothing is written; the error is
	// returned. Whoever locks more, up to all of the store, is right too, and slower. A key
	// without a record need not be locked if the step fails, as an [ErrAgain], when another has
	// written one there: before this step writes one, too, or, unless it is a claim id's, before
	// the clock was read.
	//
	// When Step returns nil after a write, that write and all earlier writes of the same records
	// must be durable. Other steps may see a write sooner.
	//
	// A process that is frozen or dead must not keep its lock for longer than a lease.
	Step(ctx context.Context, lock []string, read []Range, decide Decide) error

	// Read reads what was written last, range by range or at one moment, and then the
	// clock. It waits for no lock.
	Read(ctx context.Context, read []Range) (found []Record, now int64, err error)
}

// Decide is told what was found, in any order, and the store's clock in Unix
// milliseconds, read after the locks were had.
type Decide = func(found []Record, now int64) (write []Record, err error)

// ErrAgain is for steps that the store undid for sure and that may work the next time: it
// chose this one to end a deadlock, or did not get a lock in time.
var ErrAgain = errors.New("the store undid the step")

// Plugin is a backend.
type Plugin struct {
	Name, Version string
	Options       []storekit.Option // beside namespace, which every backend has
	// Open opens the store, makes what is missing in it, and says what it is: Product,
	// Settings and Warnings as observed; the rest of the description is filled in.
	Open func(ctx context.Context, cfg storekit.Config) (Store, store.Description, error)
}

// Serve is the whole main function of a plugin, as [storekit.Serve] is.
func Serve(p Plugin) {
	if len(os.Args) == 3 && os.Args[1] == "tamper" && os.Getenv(workDir) != "" {
		os.Exit(tamperMain(p, os.Args[2]))
	}
	storekit.Serve(p.New)
}

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func (p Plugin) New(env storekit.Env) storekit.Backend { return &backend{plugin: p, log: env.Logger} }
