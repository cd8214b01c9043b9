//go:build unix

package croncmd

import (
	"os"
	"syscall"
)

// reloadSignals make anarchon cron read its file again.
var reloadSignals = []os.Signal{syscall.SIGHUP, syscall.SIGUSR2}
