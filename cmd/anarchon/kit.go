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

	"github.com/anarchon-go/anarchon/internal/cli"
)

// kitCommands are the commands of the program anarchon-kit. They are listed here; what runs
// them, shows their help and completes them is that program. The tests put the real ones in.
var kitCommands = map[string]func() *cobra.Command{
	"conform":   listed("conform PLUGIN", "Judge a plugin: does it keep the protocol's promises?"),
	"scenarios": listed("scenarios", "Play failures with real processes on real stores, and judge what each backend shows"),
}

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
	return len(args) > 0 && kitCommands[args[0]] != nil
}

// runKit lets anarchon-kit run the command line, and returns only if it can't.
func runKit(args []string) int {
	file, err := cli.Program(context.Background(), "anarchon-kit", "cmd/anarchon/anarchon-kit")
	if err == nil {
		err = become(file, args)
	}
	fmt.Fprintln(os.Stderr, "anarchon:", err)
	return cli.ExitFailed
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
