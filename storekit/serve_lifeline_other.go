//go:build !unix && !windows

package storekit

import (
	"log/slog"
	"os"

	"github.com/anarchon-go/anarchon/storekit/internal/server"
)

var ignoredSignals = []os.Signal{os.Interrupt}

// watchLifeline returns false because [Open] does not start processes on this system.
func watchLifeline(*server.Server, *slog.Logger) bool { return false }
