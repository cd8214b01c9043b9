package screen

import (
	"os"
	"regexp"

	"github.com/fatih/color"
)

// marked matches a verdict or the label of a warning at the start of a text. Its groups have the
// colors in groupColors.
var marked = regexp.MustCompile(`^(?:(CERTIFIED|PASS|OK|safe|ok)|(warning|advice|PARTIAL|NO RESULT|NOT APPLICABLE)|` +
	`(NOT CERTIFIED|ERROR|FAIL|FAILED|FAULT|REFUSED|UNSAFE))(?:[ ,:]|$)`)

var groupColors = []color.Attribute{color.FgGreen, color.FgYellow, color.FgRed}

// paint colors the word that starts text, if it is a verdict or the label of a warning.
func paint(text string) string {
	m := marked.FindStringSubmatchIndex(text)
	if m == nil || !hasEscapes() || os.Getenv("NO_COLOR") != "" {
		return text
	}

	for i, attribute := range groupColors {
		if start, end := m[2*i+2], m[2*i+3]; start >= 0 {
			c := color.New(attribute, color.Bold)
			c.EnableColor() // the library's own test looks only at os.Stdout
			return text[:start] + c.Sprint(text[start:end]) + text[end:]
		}
	}
	return text
}
