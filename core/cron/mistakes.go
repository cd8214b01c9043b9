package cron

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file recognizes common mistakes in expressions that were copied from elsewhere, and reports
// each one specifically. A generic hint about a field's syntax could lead the user to an expression
// that parses but means something else.

// lookalikes lists characters that word processors, web pages and keyboards substitute for the
// ASCII characters of an expression.
var lookalikes = []struct{ chars, hint string }{
	{"\u2010\u2011\u2012\u2013\u2014\u2015\u2212\ufe63\uff0d", "write -, the plain hyphen"},
	{"\u2217\u204e\u2731\u066d\uff0a", "write *"},
	{"\u2044\u2215\uff0f", "write /"},
	{"\uff0c\u3001\u060c\u201a", "write a plain comma"},
	{"\u201c\u201d\u201e\u00ab\u00bb\u2018\u2019", "leave the quotes out"},
}

// invalidCharError returns the error for the invalid character at offset at.
func (p *parser) invalidCharError(at int) error {
	r, size := utf8.DecodeRuneInString(p.expr[at:])
	hint := "remove it; an expression is plain ASCII"
	switch {
	case r == utf8.RuneError && size == 1:
		return p.fail(at, "a byte is not valid UTF-8", "save the text as UTF-8; an expression is plain ASCII")
	case unicode.IsSpace(r):
		hint = "write a plain space"
	case r > '\uff00' && r < '\uff5f':
		hint = fmt.Sprintf("write %c", r-0xfee0) // the full-width form of an ASCII character
	}

	for _, l := range lookalikes {
		if strings.ContainsRune(l.chars, r) {
			hint = l.hint
		}
	}

	return p.fail(at, fmt.Sprintf("%q (%U) is not a valid character in an expression", r, r), hint)
}

// A token is the byte range of a field in the expression.
type token struct{ from, to int }

// checkCommand rejects what can follow the fields in a crontab line: a time zone, a user, a command
// or a comment.
func (p *parser) checkCommand(tokens []token) error {
	for _, t := range tokens[min(fieldCount-1, len(tokens)):] {
		word := p.expr[t.from:t.to]
		if isZoneName(word) {
			return p.fail(t.from, fmt.Sprintf("the time zone, %s, is not part of an expression", truncate(word)),
				"give it as the location argument")
		}

		if isCommand(word) {
			fields := strings.TrimSpace(p.expr[tokens[0].from:t.from])
			return p.fail(t.from,
				fmt.Sprintf("%q is not a field: a command, a user or a comment is not part of an expression", truncate(word)),
				fmt.Sprintf("write %q", fields))
		}
	}
	return nil
}

// isZoneName reports whether word looks like a time zone: UTC or Europe/Athens, but not MON-FRI/2.
func isZoneName(word string) bool {
	if word == "UTC" {
		return true
	}
	_, place, _ := strings.Cut(word, "/")
	return isLetter(word[0]) && place != "" && isLetter(place[0])
}

// isCommand reports whether word appears to be part of a command line rather than a field. A
// misspelled field such as MONDAY is not a command.
func isCommand(word string) bool {
	switch {
	case strings.ContainsAny(word, ".$~=\"'`\\&|;<>_:%@()[]{}") || word[0] == '#':
		return true
	case word[0] == '/':
		return len(word) > 1 && isLetter(word[1])
	}

	upper := strings.ToUpper(word)
	isLastDay := upper == "L" || upper == "LW"
	if !isLetter(word[0]) || upper == word || isLastDay {
		return false
	}
	if len(word) < 3 {
		return true
	}
	return !isName(fieldDow, upper[:3]) && !isName(fieldMonth, upper[:3])
}

func isName(field int, upper string) bool {
	i := strings.Index(fieldSpecs[field].names, upper)
	return len(upper) == 3 && i >= 0 && i%3 == 0
}

func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }

// checkQuoting rejects quotes and wrappers that were copied with the expression from a shell, from
// Markdown or from a cloud console.
func (p *parser) checkQuoting(fields []token) error {
	at := fields[0].from
	last := fields[min(len(fields), fieldCount-1)-1]
	text := strings.ToLower(p.expr[at:last.to])

	switch i := strings.IndexAny(text, "\"'`\\"); {
	case i >= 0:
		return p.fail(at+i, fmt.Sprintf("%c is not part of an expression", text[i]), "leave it out")
	case strings.HasPrefix(text, "cron("):
		return p.fail(at, "cron(…) is AWS syntax, whose last field is a year",
			"write only the first five fields; write weekdays by name, because AWS numbers Sunday as 1")
	case strings.HasPrefix(text, "rate("):
		return p.fail(at, "rate(…) is an interval, not a calendar", "use core.Every, which is aligned so that all instances agree")
	}
	return nil
}

// checkYear rejects six fields of which the last is a year, as in AWS and some libraries. Parsed
// with the seconds first, such an expression would fire far too often.
func (p *parser) checkYear(tokens []token) error {
	if len(tokens) != fieldCount {
		return nil
	}

	// Read the fields as AWS would.
	text := func(i int) string { return p.expr[tokens[i].from:tokens[i].to] }
	dom := text(2)
	dow := text(4)
	last := text(5)
	year, _ := parseNumber(last[:min(4, len(last))])

	hasAWSDays := dom == "?" || dow == "?"
	endsInYear := year >= 1970 && year <= 2199
	if !hasAWSDays && !endsInYear {
		return nil
	}

	firstFive := strings.Fields(p.expr[tokens[0].from:tokens[4].to])
	hint := fmt.Sprintf("leave the year out: %q", strings.Join(firstFive, " "))
	if strings.ContainsAny(dow, "01234567") {
		hint += "; write weekdays by name, because AWS numbers Sunday as 1"
	}
	return p.fail(tokens[5].from,
		"the last of the six fields is a year, as in AWS syntax; here six fields start with the seconds", hint)
}
