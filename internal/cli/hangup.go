package cli

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"
)

// CancelOnHangup makes SIGHUP cancel cmd instead of ending the process, so that cmd can clean up
// when its terminal closes. It returns cmd. Unlike a second Ctrl-C, a second SIGHUP has no effect,
// because the shell and the kernel each send one.
func CancelOnHangup(cmd *cobra.Command) *cobra.Command {
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// The hangup also ends a reader such as tee, and the next message would then end this process.
		brokenPipes := make(chan os.Signal, 1)
		signal.Notify(brokenPipes, syscall.SIGPIPE)
		defer signal.Stop(brokenPipes)

		if !signal.Ignored(syscall.SIGHUP) { // catching the signal would undo nohup
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGHUP)
			defer stop()
			cmd.SetContext(ctx)
		}
		return run(cmd, args)
	}
	return cmd
}
