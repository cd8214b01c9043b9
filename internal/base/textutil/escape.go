package textutil

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Sanitize makes untrusted text safe for a terminal and a table cell by quoting it if it contains
// unprintable characters.
func Sanitize(s string) string {
	isUnprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	if !strings.ContainsFunc(s, isUnprintable) {
		return s
	}
	return strconv.QuoteToGraphic(s)
}

// Escape replaces each invisible character of a message with its escape, such as \x1b. It keeps line
// feeds, tabs and spaces. Unlike [Sanitize], it adds no quotes, which would change the meaning of a
// shell command in the message.
func Escape(message string) string {
	return escapeFunc(message, func(r rune) bool { return !unicode.IsGraphic(r) })
}

// EscapeControls is like [Escape], but replaces only the characters that a terminal executes. JSON
// keeps its meaning.
func EscapeControls(text string) string { return escapeFunc(text, unicode.IsControl) }

func escapeFunc(text string, isUnsafe func(rune) bool) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")

	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == '\n', r == '\t', !isUnsafe(r):
			b.WriteString(text[:size])
		case r == '\x7f': // Go would write \x7f, which is invalid in JSON
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
		text = text[size:]
	}
	return b.String()
}
