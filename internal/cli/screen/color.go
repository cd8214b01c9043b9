package screen

import (
	"fmt"
	"os"
	"regexp"
)

// marked matches a verdict or the label of a warning at the start of a text. Its groups have the
// colors in groupColors.
var marked = regexp.MustCompile(`^(?:(CERTIFIED|PASS|OK|safe|ok)|(warning|advice|PARTIAL|NO RESULT|NOT APPLICABLE)|` +
	`(NOT CERTIFIED|ERROR|FAIL|FAILED|FAULT|REFUSED|UNSAFE))(?:[ ,:]|$)`)

// groupColors has the ANSI codes of green, yellow and red.
var groupColors = []int{32, 33, 31}

// paint makes the word that starts text bold and colored, if it is a verdict or the label of a warning.
func paint(text string) string {
	m := marked.FindStringSubmatchIndex(text)
	if m == nil || !hasEscapes() || os.Getenv("NO_COLOR") != "" {
		return text
	}

	for i, color := range groupColors {
		if start, end := m[2*i+2], m[2*i+3]; start >= 0 {
			return fmt.Sprintf("%s\x1b[%d;1m%s\x1b[0m%s", text[:start], color, text[start:end], text[end:])
		}
	}
	return text
}
