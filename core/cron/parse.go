package cron

import (
	"fmt"
	"strings"
	"time"
)

// maxLength limits the length of an expression, and so the cost of parsing untrusted input.
const maxLength = 1024

// fieldItems holds the list of each field.
type fieldItems [fieldCount][]item

// secondZero is the seconds field of a five-field expression.
var secondZero = []item{{kind: kindRange}}

// A parser parses one expression, which its errors quote.
type parser struct {
	expr    string
	loc     *time.Location // replaced by the zone of a CRON_TZ= or TZ= prefix
	warning string         // see Schedule.Warnings
}

func (p *parser) fail(at int, msg, hint string) error {
	expr := p.expr[:runeStart(p.expr, maxLength)]
	return &ParseError{Expr: expr, Column: min(at, len(expr)) + 1, Msg: msg, Hint: hint}
}

func (p *parser) neverFiresError(why, hint string) error {
	return &ParseError{Expr: p.expr, Column: 1, Msg: ErrNever.Error() + ", " + why, Hint: hint, err: ErrNever}
}

var macros = map[string]string{
	"@yearly":   "0 0 1 1 *",
	"@annually": "0 0 1 1 *",
	"@monthly":  "0 0 1 * *",
	"@weekly":   "0 0 * * 0",
	"@daily":    "0 0 * * *",
	"@midnight": "0 0 * * *",
	"@hourly":   "0 * * * *",
}

const macroNames = "@yearly, @annually, @monthly, @weekly, @daily, @midnight or @hourly"

func (p *parser) parse() (fieldItems, error) {
	var fields fieldItems
	if len(p.expr) > maxLength {
		return fields, p.fail(maxLength, fmt.Sprintf("the expression has %d characters", len(p.expr)),
			fmt.Sprintf("the limit is %d", maxLength))
	}
	for i := range len(p.expr) {
		c := p.expr[i]
		isControl := c < ' ' && !isSpace(c)
		if c > '~' || isControl {
			return fields, p.invalidCharError(i)
		}
	}

	text := p.expr
	at, err := p.parseZonePrefix(p.skipSpace(0))
	if err != nil {
		return fields, err
	}

	switch {
	case at == len(text):
		return fields, p.fail(at, "the expression is empty", "write five fields: minute, hour, day of month, month, day of week")
	case text[at] == '@':
		full, err := p.parseMacro(at)
		if err != nil {
			return fields, err
		}
		return (&parser{expr: full}).parse()
	}
	return p.parseFields(at)
}

// parseZonePrefix parses an optional CRON_TZ= or TZ= prefix, and returns the offset of the next word.
func (p *parser) parseZonePrefix(at int) (int, error) {
	end := p.skipWord(at)
	key, name, ok := strings.Cut(p.expr[at:end], "=")
	isZoneKey := strings.EqualFold(key, "TZ") || strings.EqualFold(key, "CRON_TZ")
	if !ok || !isZoneKey {
		return at, nil
	}

	const hint = "use a name from the tz database, such as Europe/Athens or UTC"
	at += len(key) + 1
	name = strings.Trim(name, `"'`)
	if name == "" || name == "Local" {
		return 0, p.fail(at, fmt.Sprintf("the time zone %q is not the same on every machine", name), hint)
	}

	loc, err := LoadLocation(name)
	if err != nil {
		return 0, p.fail(at, fmt.Sprintf("the time zone %q is unknown", truncate(name)),
			hint+", and import time/tzdata if the machine has no time zone data")
	}

	p.loc = loc
	return p.skipSpace(end), nil
}

func (p *parser) parseMacro(at int) (string, error) {
	name := strings.ToLower(strings.TrimRight(p.expr[at:], " \t\n\r\v\f"))
	if full, ok := macros[name]; ok {
		return full, nil
	}

	first, rest, _ := strings.Cut(name, " ")
	switch {
	case strings.HasPrefix(name, "@every"):
		return "", p.fail(at, "@every is an interval, not a calendar", "use core.Every, which is aligned so that all instances agree")
	case name == "@reboot":
		return "", p.fail(at, "@reboot has no planned time", "call the function when the program starts")
	case macros[first] != "" && isCommand(strings.TrimSpace(rest)):
		return "", p.fail(at+len(first)+1, "a command, a user or a comment is not part of an expression", fmt.Sprintf("write %q", first))
	}
	return "", p.fail(at, fmt.Sprintf("%q is not a known macro", truncate(name)), "use "+macroNames)
}

func (p *parser) parseFields(at int) (fields fieldItems, err error) {
	var tokens [fieldCount + 2]token // the year, and one more to detect excess fields
	n := 0
	for i := at; i < len(p.expr) && n < len(tokens); {
		from := i
		i = p.skipWord(i)
		tokens[n] = token{from: from, to: i}
		n++
		i = p.skipSpace(i)
	}

	if err := p.checkQuoting(tokens[:n]); err != nil {
		return fields, err
	}
	if err := p.checkCommand(tokens[:n]); err != nil {
		return fields, err
	}
	switch {
	case n > fieldCount+1:
		return fields, p.fail(tokens[fieldCount+1].from, "more than seven fields", "write five, or six with the seconds first")
	case n > fieldCount && p.expr[tokens[fieldCount].from:tokens[fieldCount].to] != "*":
		return fields, p.fail(tokens[fieldCount].from, "the seventh field, the year, must be *",
			"leave it out; to limit a job to certain years, set its start and end times")
	case n < fieldCount-1:
		return fields, p.fail(len(p.expr), fmt.Sprintf("only %d of five fields", n),
			"write minute, hour, day of month, month, day of week; with six fields the seconds come first")
	}
	if err := p.checkYear(tokens[:n]); err != nil {
		return fields, err
	}

	n = min(n, fieldCount) // ignore the year
	items := make([]item, 0, 16)
	for i := range n {
		f := fieldCount - n + i // with five fields the first is the minute
		t := tokens[i]
		start := len(items)
		if items, err = p.parseList(&fieldSpecs[f], p.expr[t.from:t.to], t.from, items); err != nil {
			return fields, err
		}
		fields[f] = items[start:len(items):len(items)]
	}

	if n < fieldCount {
		fields[fieldSecond] = secondZero
	}
	p.warning = p.ambiguityWarning(tokens[:n], &fields)
	simplifyDayStep(&fields)
	return fields, nil
}

// parseList appends the items of one field.
func (p *parser) parseList(f *fieldSpec, text string, at int, items []item) ([]item, error) {
	start := len(items)
	for rest, more := text, true; more; {
		var elem string
		elem, rest, more = strings.Cut(rest, ",")
		if elem == "" {
			return nil, p.fail(at, fmt.Sprintf("the list of the %s field has an empty element", f.name), "write one value between two commas")
		}

		it, err := p.parseItem(f, elem, at)
		if err != nil {
			return nil, err
		}
		if it.kind == kindAny && it.step == 0 && len(elem) != len(text) {
			return nil, p.fail(at, fmt.Sprintf("%s in a list makes the other elements redundant", elem), "write it alone, or leave it out")
		}

		items = append(items, it)
		at += len(elem) + 1
	}

	return sortItems(items, start), nil
}

// skipSpace returns the offset of the first byte from at onwards that is not white space.
func (p *parser) skipSpace(at int) int {
	for at < len(p.expr) && isSpace(p.expr[at]) {
		at++
	}
	return at
}

// skipWord returns the offset at which the word that starts at at ends.
func (p *parser) skipWord(at int) int {
	for at < len(p.expr) && !isSpace(p.expr[at]) {
		at++
	}
	return at
}

func isSpace(c byte) bool { return c == ' ' || (c >= '\t' && c <= '\r') }
