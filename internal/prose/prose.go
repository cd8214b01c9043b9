// Package prose sets text for a terminal.
package prose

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

// Item writes an item of a list: a line with its head, and below it, indented, a text
// in lines of at most 80 characters. A longer word has a line of its own.
func Item(w io.Writer, head, text string) {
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
