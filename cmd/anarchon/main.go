// Command anarchon runs crontabs, inspects stores, controls jobs, tests plugins and runs a demo of
// the scheduler.
package main

import (
	"os"
	_ "time/tzdata" // for machines without time zone data, such as small images

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/setup"
	"github.com/anarchon-go/anarchon/internal/version"
)

func main() {
	if isForKit(os.Args[1:]) {
		os.Exit(runKit(os.Args[1:]))
	}
	cli.Main(rootCommand())
}

// rootCommand returns the root command with all its subcommands.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "anarchon",
		Short: "A leaderless distributed scheduler: run crontabs, inspect stores, control jobs and test plugins",
		Long: `anarchon runs jobs on many machines without a leader: every instance claims each
scheduled slot of a job in a shared store, and the store grants the run to exactly one.

Flags take one dash or two. Exit codes: 0 success; 1 a check or the command failed;
2 invalid command line; 3 (doctor and certify) no result because the store was
unreachable.`,
		Version: version.String(),
	}
	root.AddCommand(cronCommand(), demoCommand(), runsCommand(), uiCommand(), pauseCommand(), resumeCommand(), stopCommand(), closeCommand(), forgetCommand(), triggerCommand(), nextCommand(), doctorCommand(), certifyCommand(), pluginCommand(), newBackendCommand(), setup.Command())
	for _, command := range kitCommands {
		root.AddCommand(command())
	}
	root.AddCommand(&cobra.Command{
		Use: "version", Hidden: true,
		RunE: func(*cobra.Command, []string) error {
			return cli.Usagef("version is a flag: anarchon --version")
		},
	})
	cli.Finish(root)
	return root
}
