package textutil

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/width"
)

const (
	itemWidth = 80
	indent    = "      "
)

// spacedWord matches a word with the spaces before it, which may align a column.
var spacedWord = regexp.MustCompile(` *[^ ]+`)

// WriteItem writes a list item: head on one line, followed by text, indented and wrapped at 80
// columns. A word that is too long gets its own line.
func WriteItem(w io.Writer, head, text string) {
	fmt.Fprintf(w, "  %s\n", head)
	for _, line := range WrapWords(text, itemWidth-len(indent)) {
		fmt.Fprintln(w, indent+line)
	}
}

// WrapWords is [Wrap] for a paragraph, whose own line breaks and spacing it discards. It returns no
// row if text has no word.
func WrapWords(text string, limit int) []string {
	words := strings.Fields(text)
	if len(words) == 0 {
		return nil
	}
	return Wrap(strings.Join(words, " "), "", limit)
}

// Wrap breaks text between words into rows of at most limit columns, and starts each row but the first
// with hanging. It keeps the spaces within a row. A word that is too long gets a row of its own. The
// result is never empty.
func Wrap(text, hanging string, limit int) (rows []string) {
	row := ""
	for _, word := range spacedWord.FindAllString(text, -1) {
		if row != "" && Columns(row)+Columns(word) > limit {
			rows = append(rows, row)
			row, word = hanging, strings.TrimLeft(word, " ")
		}
		row += word
	}
	return append(rows, row)
}

// Columns returns the number of columns that a terminal needs for s.
func Columns(s string) (n int) {
	for _, r := range s {
		switch kind := width.LookupRune(r).Kind(); {
		case unicode.Is(unicode.Mn, r): // an accent
		case kind == width.EastAsianWide, kind == width.EastAsianFullwidth:
			n += 2
		default:
			n++
		}
	}
	return n
}
