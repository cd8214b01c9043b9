// Package shellword quotes the arguments of the commands that errors and log lines advise.
package shellword

import (
	"regexp"
	"strings"
)

var plain = regexp.MustCompile(`^[A-Za-z0-9_%+,./:@-][A-Za-z0-9_%+,./:=@-]*$`)

// Quote returns s as one word of a shell command. It uses single quotes, because package slog
// escapes double quotes and backslashes. A word that contains either of those, or a single quote,
// is correct only after the log's escapes have been removed.
func Quote(s string) string {
	if plain.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
