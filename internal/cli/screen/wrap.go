package screen

import (
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

var (
	// itemStart matches the start of a step, or of a labelled line below a heading.
	itemStart = regexp.MustCompile(`^ +(\d+\. |[a-z]{1,7}: +)`)
	// tableRow matches a line with at least three aligned columns.
	tableRow = regexp.MustCompile(`[^ ]  +[^ ].*  +[^ ]`)
)

// layOut breaks a line into rows of at most limit columns, and indents all but the first. A line
// that starts with a tab is a command, which stays one row so that it can be copied. The result is
// never empty.
func layOut(line string, limit int) []string {
	if command, isCommand := strings.CutPrefix(line, "\t"); isCommand {
		return []string{"    " + textutil.Escape(strings.TrimRight(command, "\r"))}
	}

	line = strings.TrimRight(strings.ReplaceAll(line, "\t", "    "), " \r")
	text := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(text)]
	text = textutil.Escape(text)

	hanging := indent + "  "
	if item := itemStart.FindString(line); item != "" {
		hanging = strings.Repeat(" ", len(item))
	}
	hanging = hanging[:min(len(hanging), limit/3)]
	return textutil.Wrap(indent+text, hanging, limit)
}

// truncate shortens s to at most limit columns.
func truncate(s string, limit int) string {
	if textutil.Columns(s) <= limit {
		return s
	}

	used := textutil.Columns("…")
	for i, r := range s {
		used += textutil.Columns(string(r))
		if used > limit {
			return s[:i] + "…"
		}
	}
	return s
}
