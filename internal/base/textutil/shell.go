package textutil

import (
	"regexp"
	"strings"
)

var plainShellWord = regexp.MustCompile(`^[A-Za-z0-9_%+,./:@-][A-Za-z0-9_%+,./:=@-]*$`)

// ShellWord returns s as one word of a shell command. It uses single quotes, because package slog
// escapes double quotes and backslashes. A word that contains either of those, or a single quote,
// is correct only after the log's escapes have been removed.
func ShellWord(s string) string {
	if plainShellWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
