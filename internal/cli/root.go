// Package cli is what the programs of the command line have in common: how flags and
// words are read, exit codes, and where plugins and other programs are found or built.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/anarchon-go/anarchon/internal/nearest"
)

// Finish adds to a root command that has all its commands what each program has: help and
// completion that refuse what they don't know, and errors of flags that name the rule.
func Finish(root *cobra.Command) {
	root.SilenceUsage, root.SilenceErrors = true, true
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, c := range root.Commands() {
		switch c.Name() {
		case "completion":
			Group(c)
		case "help":
			strictHelp(c)
		}
	}
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error {
		return Usagef("%w; see: %s --help", flagError(err), c.CommandPath())
	})
}

// Main runs the program's command line until it is done or told to stop, and exits.
func Main(root *cobra.Command) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends the program at once
	os.Exit(Run(ctx, root, os.Args[1:], os.Stdout, os.Stderr))
}

// Run runs a command line, writes to out and errs, also the error, and returns the exit code.
// Commands need not look if they could write: when out fails, they are stopped, and fail.
func Run(ctx context.Context, root *cobra.Command, args []string, out, errs io.Writer) int {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	w := &output{to: out, stop: stop}
	root.SetArgs(LongFlags(args))
	root.SetOut(w)
	root.SetErr(errs)
	err := root.ExecuteContext(ctx)
	if err = cmp.Or(w.err, err); err != nil {
		fmt.Fprintln(errs, "anarchon:", err)
	}
	return ExitCode(err)
}

// output keeps the error of a write.
type output struct {
	to   io.Writer
	stop func()
	err  error
}

func (o *output) Write(b []byte) (int, error) {
	n, err := o.to.Write(b)
	if err != nil {
		o.err = err
		o.stop()
	}
	return n, err
}

// strictHelp lets the help command fail for what is no command.
func strictHelp(help *cobra.Command) {
	help.Run = nil
	help.RunE = func(cmd *cobra.Command, args []string) error {
		about, rest, err := cmd.Root().Find(args)
		switch {
		case err != nil:
			return err
		case len(rest) > 0:
			return Usagef("unknown command %q for %q", rest[0], about.CommandPath())
		}
		return about.Help()
	}
}

// Group makes a command that only holds others: without a word it shows its help, with
// one that it does not know it fails.
func Group(cmd *cobra.Command) *cobra.Command {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		var known []string
		for _, c := range cmd.Commands() {
			known = append(known, c.Name())
		}
		if near := nearest.Word(args[0], known); near != "" {
			return Usagef("unknown command %q for %q; did you mean %q?", args[0], cmd.CommandPath(), near)
		}
		return Usagef("unknown command %q for %q; known are %s", args[0], cmd.CommandPath(), strings.Join(known, ", "))
	}
	return cmd
}

// NoArguments refuses words that belong to no flag. An option of a plugin that lacks its
// flag is the usual one.
func NoArguments(cmd *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return nil
	case strings.Contains(args[0], "=") && cmd.Flags().Lookup("config") != nil:
		return Usagef("%q belongs to no flag; did you mean -config %s?", args[0], args[0])
	}
	return Usagef("%q belongs to no flag; see: %s --help", args[0], cmd.CommandPath())
}

// One wants one argument; what says which.
func One(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return Usagef("%d arguments; %s", len(args), what)
		}
		return nil
	}
}

// OnePlugin wants the name or the path of a plugin as the one argument.
var OnePlugin = One("name one plugin, or give its path")

// Config are the options of a plugin, as the command line gives them.
type Config map[string]string

// Add makes the flag -config. It is read when the command runs: a shell's completion parses
// flags twice.
func (c *Config) Add(cmd *cobra.Command) {
	pairs := cmd.Flags().StringArray("config", nil, "an option of the plugin, `key=value`, or key=@file; repeatable")
	cmd.PersistentPreRunE = func(*cobra.Command, []string) error {
		*c = Config{}
		for _, pair := range *pairs {
			key, value, ok := strings.Cut(pair, "=")
			if !ok || key == "" {
				return Usagef("-config %q is not key=value", pair)
			}
			if _, twice := (*c)[key]; twice {
				return Usagef("-config gives the option %q twice", key)
			}
			(*c)[key] = value
		}
		return nil
	}
}

// Values are the options as storekit takes them.
func (c Config) Values() map[string]any {
	values := make(map[string]any, len(c))
	for key, value := range c {
		values[key] = value
	}
	return values
}

// flagError says which values a flag takes, where the error would say what Go's parser did.
func flagError(err error) error {
	var wrong *pflag.InvalidValueError
	if !errors.As(err, &wrong) {
		return err
	}
	if wrong.GetFlag().Value.Type() == "func" {
		return wrong.Unwrap() // it says so itself
	}
	rule, ok := map[string]string{
		"int": "a whole number", "uint64": "a whole number from 0", "duration": "a duration with its unit, such as 30s or 5m", "bool": "true or false",
	}[wrong.GetFlag().Value.Type()]
	if !ok {
		return err
	}
	return fmt.Errorf("-%s is %q; it must be %s", wrong.GetFlag().Name, wrong.GetValue(), rule)
}

// numbered tells a short flag with its number, such as -n5 or -n=5.
func numbered(flag string) bool {
	_, err := strconv.Atoi(strings.TrimPrefix(flag[2:], "="))
	return err == nil
}

// LongFlags lets a long flag be written with one dash, as Go's own tools have
// it: -for 30s. There are no combined short flags.
func LongFlags(args []string) []string {
	out := make([]string, len(args))
	for i, a := range args {
		if a == "--" {
			copy(out[i:], args[i:])
			break
		}
		if len(a) > 2 && a[0] == '-' && (a[1] >= 'a' && a[1] <= 'z') && !numbered(a) {
			a = "-" + a
		}
		out[i] = a
	}
	return out
}
