package store

import (
	"fmt"
	"time"
)

// Description declares the capabilities of a store as it is configured. The conformance suite
// verifies each capability in both directions: a declared capability must work, and an undeclared
// one must be refused.
type Description struct {
	Kind     Kind
	Strategy string // the backend's variant, e.g. "lease"; empty if the backend has only one
	Memory   Memory
	Clock    Clock
	Fenced   bool // grants carry increasing fencing tokens, and stale tokens are refused
	History  bool // [Store.History] returns finished runs

	// WriterClock reports that the backend reads the time from the clock of the machine that runs
	// the plugin, not from the store. Clock is then still [ClockStore], because responses carry a
	// time. Leases and lateness are only as accurate as the clocks of all those machines agree.
	WriterClock bool

	// Product is the name and version that the server reports, e.g. "SQLite 3.53.4".
	Product string
	// Settings lists the observed server settings that affect safety, and the options
	// that determine Memory. Their names are shown to a user who needs a longer memory
	// window.
	Settings []Setting
	// Warnings lists problems that the operator should know about. Each warning names
	// the setting and the remedy. The host logs them, so the plugin does not need to.
	// A command to copy goes on a line of its own that starts with a tab.
	Warnings []string
	// Format is the version of the stored data format, starting at 1.
	Format int
}

// Setting is one observed setting of the store.
type Setting struct{ Name, Value string }

// Memory is a store's memory window: how long the store remembers that a slot was granted. The zero
// value means "not declared", and the scheduler refuses such a store.
type Memory struct {
	Forever bool          // grants are remembered regardless of their age and number
	Window  time.Duration // minimum time that a grant is remembered; 0 means no age limit
	Runs    int           // minimum number of runs remembered per job; 0 means no count limit
}

// IsZero reports whether m is the zero value, which declares no memory window.
func (m Memory) IsZero() bool { return m == Memory{} }

// String describes the memory window, e.g. "for ever" or "5m and 1000 runs per job".
func (m Memory) String() string {
	switch {
	case m.Forever:
		return "for ever"
	case m.Window > 0 && m.Runs > 0:
		return fmt.Sprintf("%s and %d runs per job", FormatDuration(m.Window), m.Runs)
	case m.Window > 0:
		return FormatDuration(m.Window)
	case m.Runs > 0:
		return fmt.Sprintf("%d runs per job", m.Runs)
	}
	return "not declared"
}
