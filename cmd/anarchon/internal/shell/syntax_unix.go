//go:build linux || darwin

package shell

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// quotingDiagnostic matches a message in which a shell quotes its input. The last alternative is
// bash's copy of the line, in any language. The "Syntax error" of dash quotes only operators.
var quotingDiagnostic = regexp.MustCompile("syntax error|parse error|bad substitution|bad math|error token|" +
	"arithmetic expression|condition expected|unexpected '|" +
	": (-c|eval|command substitution): .*[`»«„“]")

// programPrefix matches the program's name at the start of a message. mksh puts a severity first.
var programPrefix = regexp.MustCompile(`^(?:[EW]: )?([^: ]*)`)

// commonShells may be started by a command whose own shell is another one.
var commonShells = []string{"sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"}

// hideSyntaxErrors replaces a shell's syntax errors in stderr, because they can quote secrets from
// the command line. The messages of other programs remain.
func hideSyntaxErrors(stderr, shell string) string {
	const replacement = "shell syntax error; the log has the details"
	lines := strings.Split(stderr, "\n")
	for i, line := range lines {
		program := filepath.Base(programPrefix.FindStringSubmatch(line)[1])
		isShell := program == filepath.Base(shell) || slices.Contains(commonShells, program)
		if isShell && quotingDiagnostic.MatchString(line) {
			lines[i] = replacement
		}
	}

	bothReplaced := func(a, b string) bool { return a == replacement && b == replacement }
	return strings.Join(slices.CompactFunc(lines, bothReplaced), "\n")
}
