//go:build !unix

package croncmd

import "os"

// reloadSignals is empty, because anarchon cron runs commands only on Unix.
var reloadSignals []os.Signal
