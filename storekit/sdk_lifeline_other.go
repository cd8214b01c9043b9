//go:build !unix

package storekit

import (
	"log/slog"
	"os"
)

var ignoredSignals = []os.Signal{os.Interrupt}

// watchLifeline returns false because [Open] does not start processes on this system.
func watchLifeline(*server, *slog.Logger) bool { return false }
