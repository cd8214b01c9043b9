package main

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
)

// forEachHelp runs check as a subtest for the root command and every visible command below it,
// with the output of the command's --help. TestMain has installed the commands of anarchon-kit.
func forEachHelp(t *testing.T, check func(t *testing.T, c *cobra.Command, help string)) {
	var visit func(c *cobra.Command)
	visit = func(c *cobra.Command) {
		t.Run(c.CommandPath(), func(t *testing.T) {
			words := strings.Fields(c.CommandPath())[1:]
			code, help, errs := runCommand(t, append(words, "--help")...)
			wantExitCode(t, code, cli.ExitOK, errs)
			check(t, c, help)
		})

		for _, sub := range c.Commands() {
			if !sub.Hidden {
				visit(sub)
			}
		}
	}
	visit(rootCommand())
}

func TestHelpListsEveryCommandInAGroup(t *testing.T) {
	root := rootCommand()
	for _, c := range root.Commands() {
		if !c.Hidden && !root.ContainsGroup(c.GroupID) {
			t.Errorf("%s is in no group; add it with cli.AddGroup", c.CommandPath())
		}
	}
}

func TestHelpListsCommandsInTheOrderOfUse(t *testing.T) {
	_, help, _ := runCommand(t, "--help")

	rest := help
	for _, want := range []string{"Run jobs:", "  demo ", "  cron ", "Operate jobs:", "  runs ", "  close ", "Write a backend:"} {
		var found bool
		if _, rest, found = strings.Cut(rest, "\n"+want); !found {
			t.Fatalf("the line that starts with %q is missing or out of order:\n%s", want, help)
		}
	}
}

func TestHelpFitsATerminal(t *testing.T) {
	forEachHelp(t, func(t *testing.T, _ *cobra.Command, help string) {
		for line := range strings.SplitSeq(help, "\n") {
			if n := utf8.RuneCountInString(line); n > cli.HelpWidth {
				t.Errorf("a line has %d columns, want at most %d:\n%s", n, cli.HelpWidth, line)
			}
		}
	})
}

func TestHelpListsEveryFlagAndSubcommand(t *testing.T) {
	forEachHelp(t, func(t *testing.T, c *cobra.Command, help string) {
		wantNoText(t, help, "[=true|false]")

		_, flags, _ := strings.Cut(help, "\nFlags:\n")
		wantText(t, flags, "  -h, --help  ")
		c.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden {
				wantText(t, flags, " --"+f.Name+" ")
			}
		})

		for _, sub := range c.Commands() {
			isListed := strings.Contains(help, "\n  "+sub.Name()+"  ")
			if isListed == sub.Hidden {
				t.Errorf("%s: listed = %t, want %t:\n%s", sub.Name(), isListed, !sub.Hidden, help)
			}
		}
	})
}

func TestHelpOpensWithPurposeAndExample(t *testing.T) {
	const maxLinesBeforeExamples = 6

	forEachHelp(t, func(t *testing.T, c *cobra.Command, help string) {
		lines := strings.Split(help, "\n")
		if c.Short == "" || lines[0] != c.Short+"." {
			t.Errorf("the first line is %q, want the command's Short, %q", lines[0], c.Short)
		}

		heading := slices.Index(lines, "Examples:")
		if heading < 0 || heading > maxLinesBeforeExamples {
			t.Fatalf("want examples after at most %d lines:\n%s", maxLinesBeforeExamples, help)
		}

		// TestShownCommandsParse checks the flags and the arguments of every example.
		wantText(t, help, c.Example)
		wantText(t, c.Example, c.CommandPath())
	})
}

// "anarchon help COMMAND" prints the same text as "anarchon COMMAND --help".
func TestHelpCommandMatchesHelpFlag(t *testing.T) {
	forEachHelp(t, func(t *testing.T, c *cobra.Command, want string) {
		words := strings.Fields(c.CommandPath())[1:]
		if _, got, _ := runCommand(t, append([]string{"help"}, words...)...); got != want {
			t.Errorf("got:\n%s\nwant:\n%s", got, want)
		}
	})
}

func TestHelpUsesTheTermsOfTheManual(t *testing.T) {
	forEachHelp(t, func(t *testing.T, _ *cobra.Command, help string) {
		unwrapped := strings.Join(strings.Fields(help), " ")
		for _, term := range []string{"runner", "lease backends only", "for ever "} {
			wantNoText(t, unwrapped, term)
		}
	})
}
