//go:build unix

package croncmd

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// reloadSignals make anarchon cron read its file again.
var reloadSignals = []os.Signal{syscall.SIGHUP, syscall.SIGUSR2}

// StopOnQuit makes cmd treat SIGQUIT like SIGTERM, and returns cmd. SIGQUIT is the stop signal of
// php-fpm and nginx images.
func StopOnQuit(cmd *cobra.Command) *cobra.Command {
	cmd.PreRun = func(*cobra.Command, []string) {
		if os.Getpid() == 1 {
			return // Process 1 forwards the signal to its child, which would otherwise receive two.
		}

		quits := make(chan os.Signal, 1)
		signal.Notify(quits, syscall.SIGQUIT)
		go func() {
			for range quits {
				syscall.Kill(os.Getpid(), syscall.SIGTERM)
			}
		}()
	}
	return cmd
}

// surviveBrokenPipe keeps the process alive when the reader of its log has exited. It catches SIGPIPE
// instead of ignoring it, because commands would inherit an ignored signal.
func surviveBrokenPipe() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
