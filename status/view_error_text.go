package status

import (
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// colorCode matches a terminal's sequence that sets a colour or erases the rest of a line, either as a
// handler returns it or escaped, as "anarchon cron" stores it.
var colorCode = regexp.MustCompile(`(?:\x1b|\\x1b)\[[0-9;:]*[mK]`)

func withoutColors(text string) string { return colorCode.ReplaceAllString(text, "") }

// foldedError is a run's error as the card "Needs attention" shows it.
type foldedError struct {
	End   string // the last lines, which usually have the cause
	Whole string // empty if End is the whole error
}

// maxErrorLines is how many lines of an error are visible without a click.
const maxErrorLines = 10

// foldError shortens a long error to its last lines. It drops stack traces first, because they would
// displace the message that precedes them.
func foldError(text string) foldedError {
	text = strings.TrimSpace(withoutColors(text))
	if strings.Count(text, "\n") < maxErrorLines {
		return foldedError{End: text}
	}

	lines := strings.Split(strings.TrimSpace(overview.TrimStacks(text, 0)), "\n")
	if len(lines) > maxErrorLines {
		lines = append([]string{"…"}, lines[len(lines)-maxErrorLines:]...)
	}
	return foldedError{End: strings.Join(lines, "\n"), Whole: text}
}
