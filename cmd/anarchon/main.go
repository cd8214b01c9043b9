// Command anarchon shows, inspects and proves what the anarchon packages do.
package main

import (
	"os"
	_ "time/tzdata" // for machines without time zone data, such as small images

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/setup"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/version"
)

func main() {
	if isForKit(os.Args[1:]) {
		os.Exit(runKit(os.Args[1:]))
	}
	cli.Main(rootCommand())
}

// rootCommand is the command with all that are below it.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "anarchon",
		Short: "A leaderless distributed scheduler: see it, look into its stores, prove its plugins",
		Long: `anarchon runs jobs on many machines without a leader: for each slot of a job
every instance asks a shared store, and the store grants the run to exactly one.

Flags may have one dash or two. Exit codes: 0 yes; 1 no, or it failed; 2 the command
line is wrong: correct it and try again; 3 (doctor and certify) no answer: the store
was not reached.`,
		Version: version.String(),
	}
	root.AddCommand(demoCommand(), runsCommand(), uiCommand(), pauseCommand(), resumeCommand(), stopCommand(), closeCommand(), triggerCommand(), nextCommand(), doctorCommand(), certifyCommand(), pluginCommand(), newBackendCommand(), setup.Command())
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
