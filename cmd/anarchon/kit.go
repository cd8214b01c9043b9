package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/setup"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// kitCommands are the commands that need drivers or containers. The program anarchon-kit runs
// conform and scenarios, shows their help and completes them. The command store needs that
// program only for -run. Tests, and builds with the tag kit, replace them with the real ones.
var kitCommands = map[string]func() *cobra.Command{
	"conform":   listed("conform PLUGIN", "Judge a plugin: does it keep the protocol's promises?"),
	"scenarios": listed("scenarios", "Play failures with real processes on real stores, and judge what each backend shows"),
	"store":     func() *cobra.Command { return setup.Command(runSetupInKit) },
}

// kitIsLinked reports whether kitCommands holds the real commands; see kit_linked.go.
var kitIsLinked bool

func listed(use, short string) func() *cobra.Command {
	return func() *cobra.Command {
		return &cobra.Command{Use: use, Short: short, Run: func(*cobra.Command, []string) {}}
	}
}

// isForKit tells if a command line is about a command of anarchon-kit.
func isForKit(args []string) bool {
	if len(args) > 1 && args[0] == "help" || len(args) > 2 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		args = args[1:] // help and completion name the command after them
	}
	return !kitIsLinked && len(args) > 0 && args[0] != "store" && kitCommands[args[0]] != nil
}

// runKit replaces this process with anarchon-kit, which gets the same arguments. It returns
// only if that fails.
func runKit(ctx context.Context) error {
	file, err := cli.Program(ctx, "anarchon-kit", "cmd/anarchon/anarchon-kit")
	if err != nil {
		return fmt.Errorf("%w\nan anarchon that is built or installed with -tags kit needs no second file", err)
	}
	return become(file, os.Args[1:])
}

// runSetupInKit is the [setup.Runner] of a build without drivers.
func runSetupInKit(cmd *cobra.Command, _ string, _ map[string]any, _ string) error {
	return fmt.Errorf("%w\nwithout -run, this command prints the SQL for psql or mysql", runKit(cmd.Context()))
}

// become runs another program in place of this one. It returns only if it can't.
func become(file string, args []string) error {
	cmd := exec.Command(file, args...)
	if runtime.GOOS != "windows" {
		return syscall.Exec(file, cmd.Args, os.Environ())
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	err := cmd.Run()
	if cmd.ProcessState != nil {
		os.Exit(cmd.ProcessState.ExitCode())
	}
	return err
}
