package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestWrapHelp(t *testing.T) {
	almostFull := strings.Repeat("é", HelpWidth-2)
	tooLong := strings.Repeat("x", HelpWidth+1)

	tests := map[string]struct{ text, want string }{
		"empty":                 {"", ""},
		"short lines":           {"a\nb\n\nc\n", "a b\n\nc"},
		"exactly the width":     {almostFull + " a", almostFull + " a"},
		"one column more":       {almostFull + " ab", almostFull + "\nab"},
		"a word that is longer": {"a " + tooLong + " b", "a\n" + tooLong + "\nb"},
		"an indented paragraph": {"a:\n\n  b   c\n    d\n\ne", "a:\n\n  b   c\n    d\n\ne"},
	}
	for name, test := range tests {
		if got := WrapHelp(test.text); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestHelpLayout(t *testing.T) {
	cmd := &cobra.Command{
		Use:     "copy FILE",
		Short:   "Copy a file",
		Example: "  copy notes.txt",
		Long:    "The original\nremains.",
		Run:     func(*cobra.Command, []string) {},
	}
	cmd.Flags().IntP("number", "n", 2, "how many copies")
	cmd.Flags().StringArray("to", nil, "the `DIRECTORY` that receives the copies, which is created if it does not exist yet")
	Finish(cmd)

	const want = `Copy a file.

Usage:
  copy FILE [flags]

Examples:
  copy notes.txt

The original remains.

Flags:
  -h, --help          help for copy
  -n, --number int    how many copies (default: 2)
      --to DIRECTORY  the DIRECTORY that receives the copies, which is created
                      if it does not exist yet
`
	var out strings.Builder
	Run(t.Context(), cmd, []string{"--help"}, &out, &out)
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}
