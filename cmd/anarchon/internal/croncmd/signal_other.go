//go:build !unix

package croncmd

import (
	"os"

	"github.com/spf13/cobra"
)

// reloadSignals is empty, because anarchon cron runs commands only on Unix.
var reloadSignals []os.Signal

// StopOnQuit returns cmd, because this platform has no SIGQUIT.
func StopOnQuit(cmd *cobra.Command) *cobra.Command { return cmd }

// surviveBrokenPipe does nothing, because this platform has no SIGPIPE.
func surviveBrokenPipe() {}
