package crontab

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// redirectToken matches the operator &>, and the text in which those two characters are no operator.
// It is not a full parser, and misses an operator inside "$(...)" or after a here-document.
var redirectToken = regexp.MustCompile(strings.Join([]string{
	`&>`,
	`&&`,
	`\\.`,                             // an escape
	`'[^']*'`,                         // single quotes
	`"(?s:\\.|\$\([^()]*\)|[^"\\])*"`, // double quotes, in which $(...) may have its own
	`(?:^|[\s;])#.*`,                  // a comment
	`<<-?[ \t]*[A-Za-z_'"\\][^\n]*?\n(?s:.*)`, // a here-document, and all that follows it
}, "|"))

// redirectWarning returns a warning if command uses bash's &> or &>>, and shell may be dash. It does
// not inspect this host's /bin/sh, because a file is often checked on another machine than it runs on.
func redirectWarning(shell, command string) string {
	name := path.Base(shell)
	mayBeDash := name == "sh" || name == "dash"
	if !mayBeDash || !slices.Contains(redirectToken.FindAllString(command, -1), "&>") {
		return ""
	}
	return "the command contains &>, which dash, the /bin/sh of Debian and Ubuntu, reads as & and >; " +
		"there the program runs in the background, so its failures count as successes and its runs can overlap; " +
		"write >FILE 2>&1 for &>FILE, and >>FILE 2>&1 for &>>FILE"
}
