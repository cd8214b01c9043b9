package textutil

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

const (
	width  = 80
	indent = "      "
)

// WriteItem writes a list item: head on one line, followed by text, indented and wrapped at 80
// characters. A word that is too long gets its own line.
func WriteItem(w io.Writer, head, text string) {
	fmt.Fprintf(w, "  %s\n", head)

	line := ""
	for _, word := range strings.Fields(text) {
		if line != "" && utf8.RuneCountInString(indent+line+" "+word) > width {
			fmt.Fprintln(w, indent+line)
			line = ""
		}
		if line != "" {
			line += " "
		}
		line += word
	}
	if line != "" {
		fmt.Fprintln(w, indent+line)
	}
}
