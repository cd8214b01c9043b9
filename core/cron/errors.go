package cron

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// ErrNever is wrapped by the [ParseError] for an expression that is well formed but matches no
// existing time, such as "0 0 30 2 *".
var ErrNever = errors.New("the schedule never fires")

// ParseError describes an invalid expression and suggests a correction. [Parse] returns no other
// error type.
type ParseError struct {
	Expr   string // the expression as given, truncated to 1024 bytes
	Column int    // position of the error, starting at 1; counts both bytes and characters, because non-ASCII is itself an error
	Msg    string // what is wrong
	Hint   string // how to fix it
	err    error  // a sentinel for errors.Is, or nil
}

// Error returns a one-line message. For a long expression, it quotes only the part around Column.
func (e *ParseError) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "cron: %s, column %d: %s", e.excerpt(), e.Column, e.Msg)
	if e.Hint != "" {
		b.WriteString(": ")
		b.WriteString(e.Hint)
	}
	return b.String()
}

// Unwrap returns [ErrNever] if the expression can never fire, and nil otherwise.
func (e *ParseError) Unwrap() error { return e.err }

func (e *ParseError) excerpt() string {
	const around = 40
	from := max(e.Column-1-around, 0)
	to := min(e.Column-1+around, len(e.Expr))
	if len(e.Expr) <= 2*around {
		from, to = 0, len(e.Expr)
	}
	to = runeStart(e.Expr, to)
	from = runeStart(e.Expr, min(from, to))

	text := fmt.Sprintf("%q", e.Expr[from:to])
	if from > 0 {
		text = "…" + text
	}
	if to < len(e.Expr) {
		text += "…"
	}
	return text
}

// truncate shortens a part of the expression for an error message.
func truncate(text string) string {
	const maxQuoted = 48 // fits every name in the tz database, also after CRON_TZ=
	if len(text) <= maxQuoted {
		return text
	}
	return text[:runeStart(text, maxQuoted)] + "…"
}

// runeStart returns the start of the character that contains byte i, or len(text) if i is beyond the text.
func runeStart(text string, i int) int {
	if i >= len(text) {
		return len(text)
	}
	for i > 0 && !utf8.RuneStart(text[i]) {
		i--
	}
	return i
}
