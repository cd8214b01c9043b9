package main

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
)

// TestStopOnSQLite checks the output and exit codes of anarchon stop, close and trigger on a SQLite
// store.
func TestStopOnSQLite(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute) // the job n runs
	const held = `"host\x1b[31m"`
	runSteps(t, plugin, path, []step{
		{`close n`, cli.ExitFailed, "", "anarchon: n, slot T, attempt 1 is held by " + held + "; to end it: anarchon stop\n" +
			"anarchon: n has no run to close, in the namespace \"default\"\n"},
		{`stop n -by kim`, cli.ExitOK, "n, slot T: stopped, in the namespace \"default\"; " + held + " will notice at its next heartbeat\n",
			"anarchon: the run of n was ended in the store, because no instance has registered the job; its handler can overlap with the next run\n"},
		{`stop n`, cli.ExitFailed, "", "anarchon: n has no run to stop, in the namespace \"default\"\n"},
		{`stop`, cli.ExitUsage, "", "anarchon: name a job; see: anarchon stop --help\n"},
		{`trigger a b`, cli.ExitUsage, "", "anarchon: got 2 arguments; name one job\n"},
		{`trigger n -failed -again`, cli.ExitUsage, "", "anarchon: give -again or -failed, not both\n"},
	})
}
