package kit

import (
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Subject is the store under test. Any number of independent processes can open it, and all of them
// see the same state.
type Subject interface {
	// About identifies the subject. It does no I/O.
	About() About

	// Open opens the store as a new, independent process. An empty namespace selects the subject's
	// default namespace. Open returns [ErrNoNamespace] if the subject does not support namespaces.
	// ctx bounds only the startup.
	Open(ctx context.Context, namespace string) (Process, error)
}

// Complainer is a [Subject] that detects problems outside the checks.
type Complainer interface {
	// Complaints returns the problems. It is called after all processes are closed.
	Complaints() []string
}

// About names a subject in reports.
type About struct {
	Plugin  string `json:"plugin"`         // e.g. "sqlite"
	Version string `json:"version"`        // of the plugin
	Variant string `json:"variant"`        // from the plugin's conformance.yaml
	Hash    string `json:"hash,omitempty"` // of the plugin binary; for a directory, of the binary that go build produces
}

// Process is one opened store. Its calls do not pass through any other Process.
type Process interface {
	store.Store
	Close(ctx context.Context) error
}

// Killer is a [Process] that can be terminated as by kill -9. A call in flight then returns an
// error, and afterwards only Close may be called.
type Killer interface {
	Kill() error
}

// ErrNoNamespace reports that the plugin has no "namespace" option.
var ErrNoNamespace = errors.New("the plugin has no option \"namespace\"; " +
	"every backend must support it, so that services can share a store")

// The interfaces below inject faults into a subject. All are optional. A subject implements
// [Lacker] to explain which are unavailable, and the checks that need them are skipped with that
// explanation.

// Lacker is a [Subject] that reports which capabilities it lacks.
type Lacker interface {
	// Lacks returns the reason why the subject lacks a single need, or "" if the subject has it.
	Lacks(need Needs) string
}

// DeclaredInapplicable starts a reason from [Lacker.Lacks] that only the backend's author vouches
// for. The verdict quotes the rest of the reason.
const DeclaredInapplicable = "not applicable, as the plugin's settings declare: "

// Preparer is a [Subject] that needs setup for some capabilities, such as building a program. The
// setup does not count towards the time limit of a check.
type Preparer interface {
	// Prepare performs any setup that is still missing. An error is reported later, when the
	// capability is used.
	Prepare(ctx context.Context, needs Needs)
}

// Linker is a [Subject] that can put a [Link] between one process and the store.
type Linker interface {
	OpenLinked(ctx context.Context, namespace string) (Process, Link, error)
}

// Link is the connection between one process and the store. It is healthy at first. Only one fault
// is active at a time: each method except Traffic and Connections replaces the previous fault. The
// methods are safe for concurrent use and take effect immediately.
type Link interface {
	// Swallow delivers requests and drops the store's responses.
	Swallow()
	// SwallowAfter lets the given number of responses through and then acts like Swallow. It can
	// drop the response to COMMIT when one call takes several round trips.
	SwallowAfter(answers int)
	// Stall delays all traffic until Mend, and keeps the connections open.
	Stall()
	// Silence drops the traffic of the current connections, while new ones work.
	Silence()
	// Refuse is like Cut, but dials fail.
	Refuse()
	// Hold buffers requests. Mend delivers them, even if the sender has disconnected, and their
	// responses are dropped.
	Hold()
	// Delay adds a latency of d in each direction.
	Delay(d time.Duration)
	// Cut closes all connections, including new ones, although a dial may succeed first. Held
	// requests may or may not arrive: a proxy drops them, and an in-process link delivers them.
	Cut()
	// Strand closes all connections on the side of the process only. At the store they stay open
	// and idle, and count towards its connection limit, until the next Mend or Cut. New connections
	// work normally if the store has capacity for them.
	Strand()
	// Mend removes the fault. It closes the connections on which data was dropped or held, because
	// their streams have a gap.
	Mend()
	// Traffic returns the link's counters.
	Traffic() Traffic
	// Connections returns the number of connections that the process has open.
	Connections() int
}

// Traffic counts the data that crossed a [Link], in bytes, or in messages for an in-process link.
// The counters never decrease.
type Traffic struct {
	Delivered int64 // delivered to the store, including held data once it is delivered
	Swallowed int64 // dropped responses of the store
	Held      int64 // total that was ever held
	Answers   int64 // number of responses, not bytes
}

// Freezer is a [Process] that can be suspended as by SIGSTOP, and resumed. After Freeze it may be
// closed with or without Thaw.
type Freezer interface {
	Freeze() error
	Thaw() error
}

// Hoster is a [Subject] that can start a host: a process that, like a service, opens a plugin of
// its own.
type Hoster interface {
	// StartHost starts a host that sends one claim, which it must win, and then stays idle.
	StartHost(ctx context.Context, namespace string, req store.ClaimRequest) (Host, error)
}

// Host is a process that holds the run that it claimed.
type Host interface {
	Claimed() store.ClaimAnswer
	// Kill terminates the host, but not its plugin, as by kill -9.
	Kill() error
	// PluginLives reports whether the host's plugin still runs.
	PluginLives() bool
	// Close terminates the host and the plugin if they are still running.
	Close() error
}

// Server controls the server process of a [Subject]'s store. No other check runs while a check uses
// it.
type Server interface {
	// Pause freezes the store: connections stay open, but the store does not respond.
	Pause(ctx context.Context) error
	// Resume unfreezes the store.
	Resume(ctx context.Context) error
	// Crash terminates the store as by kill -9.
	Crash(ctx context.Context) error
	// Again restarts the store with its data and waits until it is ready.
	Again(ctx context.Context) error
}

// Served is a [Subject] whose store is a [Server].
type Served interface{ Server() Server }

// Clocked is a [Subject] whose [Server] has a clock that can be set.
type Clocked interface {
	// SetClock sets the offset of the store's clock from the local clock; a negative offset puts it
	// behind. The offset takes effect when the server is restarted.
	SetClock(ctx context.Context, ahead time.Duration) error
}

// Scarce is a [Subject] whose store can run out of space ([NeedSpace]) or connections
// ([NeedConnections]). No other check runs while a check uses it.
type Scarce interface {
	// OpenSmall opens the store that Exhaust fills.
	OpenSmall(ctx context.Context) (Process, error)
	// Exhaust uses up the remaining space or connections. Existing connections stay open, and new
	// ones are refused. The returned function releases the resource.
	Exhaust(ctx context.Context, what Needs) (giveBack func(context.Context) error, err error)
}

// Tamperer is a [Subject] whose store can be modified directly, for example to simulate writes by a
// later version. It works on stores that are private to one check; see [Run.OpenFresh].
type Tamperer interface {
	// OpenFresh opens the named store, which is created when the name is first used. The name
	// consists of lower case letters, digits and underscores.
	OpenFresh(ctx context.Context, name string) (Process, error)
	// Tamper applies an operation to the named store, bypassing the plugin.
	Tamper(ctx context.Context, name string, what Tampering) ([]string, error)
}

// Tampering is an operation of a [Tamperer]. Each operation returns lines of text.
type Tampering string

const (
	// Dump lists the store's entire contents, line by line, in an order that the store chooses.
	// It must not write, because other namespaces of the store may be in use.
	Dump Tampering = "dump"
	// Unknown adds fields that no version knows (columns, hash fields, headers) to every record. It
	// returns the lines of Dump, or parts of lines, that show these fields.
	Unknown Tampering = "unknown"
	// Newer sets the store's format to the plugin's format plus one. It returns no lines.
	Newer Tampering = "newer"
	// Damage overwrites all records of jobs and runs with data that no plugin writes, and lists
	// what it changed.
	Damage Tampering = "damage"
	// Clear removes the data of a namespace, if there is any.
	Clear Tampering = "clear"
	// Drop removes the whole store, as if it had never been opened. The suite requests it only for
	// a fresh store, whose name it chose.
	Drop Tampering = "drop"
)
