package cron

import (
	"fmt"
	"strings"
)

const (
	fieldSecond = iota
	fieldMinute
	fieldHour
	fieldDom
	fieldMonth
	fieldDow
	fieldCount
)

// A fieldSpec describes the values that one field of an expression accepts.
type fieldSpec struct {
	field    int
	name     string
	min, max int
	values   string // the valid values as text, for hints
	names    string // concatenated three-letter names, starting with the name of min; empty for a numeric field
}

var fieldSpecs = [fieldCount]fieldSpec{
	{fieldSecond, "second", 0, 59, "0 to 59", ""},
	{fieldMinute, "minute", 0, 59, "0 to 59", ""},
	{fieldHour, "hour", 0, 23, "0 to 23", ""},
	{fieldDom, "day-of-month", 1, 31, "1 to 31", ""},
	{fieldMonth, "month", 1, 12, "1 to 12 or JAN to DEC", "JANFEBMARAPRMAYJUNJULAUGSEPOCTNOVDEC"},
	{fieldDow, "day-of-week", 0, 6, "0 to 7 (0 and 7 are Sunday) or SUN to SAT", "SUNMONTUEWEDTHUFRISAT"},
}

// count returns the number of distinct values of the field.
func (f *fieldSpec) count() int { return f.max - f.min + 1 }

// isDay reports whether f is one of the day fields, which accept ?, L, W and #.
func (f *fieldSpec) isDay() bool { return f.field == fieldDom || f.field == fieldDow }

type itemKind uint8

const (
	kindAny         itemKind   = iota // * or ?, with a step: */n
	kindRange                         // lo-hi, with a step: lo-hi/n; lo = hi without a step is a single value; hi < lo wraps
	kindLast                          // L, L-lo: a day before the last of the month
	kindNearest                       // loW: the workday nearest to day lo
	kindLastWorkday                   // LW: the last workday of the month
	kindLastDow                       // loL: the last weekday lo of the month
	kindNthDow                        // lo#hi: the hi-th weekday lo of the month
	kindSpecials    = kindLast        // this and all later kinds are for day fields
)

// An item is one element of a field's list.
type item struct {
	kind   itemKind
	lo, hi uint8
	step   uint8 // 0: none
}

// parseItem parses one element of a list. at is the element's byte offset in the expression.
func (p *parser) parseItem(f *fieldSpec, text string, at int) (item, error) {
	base, _, hasStep := strings.Cut(text, "/")
	if base == "*" || base == "?" {
		return p.parseAny(f, text, at, hasStep)
	}
	if it, ok, err := p.parseSpecial(f, text, at); ok || err != nil {
		return it, err
	}

	loText, hiText, isRange := strings.Cut(base, "-")
	lo, err := p.parseValue(f, loText, at)
	if err != nil {
		return item{}, err
	}
	if !isRange {
		if !hasStep {
			return item{kind: kindRange, lo: f.fold(lo), hi: f.fold(lo)}, nil
		}

		if lo > f.max {
			return item{}, p.fail(at, fmt.Sprintf("%q starts at 7, which is the end of the week", truncate(text)),
				"write 0 or SUN to start on Sunday")
		}
		step, err := p.parseStep(f, text, at, truncate(base))
		return item{kind: kindRange, lo: uint8(lo), hi: uint8(f.max), step: step}, err
	}

	hiAt := at + len(loText) + 1
	if i := strings.IndexByte(hiText, '-'); i >= 0 {
		return item{}, p.fail(hiAt+i, fmt.Sprintf("%q has more than one -", truncate(base)),
			"a range is FIRST-LAST; separate several by commas")
	}
	hi, err := p.parseValue(f, hiText, hiAt)
	if err != nil {
		return item{}, err
	}

	it := item{kind: kindRange, lo: f.fold(lo), hi: f.fold(hi)}
	if f.field == fieldDow && lo == 0 && hi == 7 {
		it.hi = 6 // from Sunday to Sunday: all week
	}
	if hasStep {
		it.step, err = p.parseStep(f, text, at, base)
	}
	return it, err
}

// fold normalizes weekday 7 to 0.
func (f *fieldSpec) fold(value int) uint8 {
	if f.field == fieldDow {
		value %= 7
	}
	return uint8(value)
}

// size returns the number of values that a range covers.
func (it item) size(f *fieldSpec) int {
	if it.kind == kindAny {
		return f.count()
	}
	return (int(it.hi)-int(it.lo)+f.count())%f.count() + 1
}

// parseAny parses *, ? and */n.
func (p *parser) parseAny(f *fieldSpec, text string, at int, hasStep bool) (item, error) {
	it := item{kind: kindAny}
	if text[0] == '?' {
		if !f.isDay() {
			return it, p.fail(at, fmt.Sprintf("? is for the two day fields, not for the %s field", f.name), "write *")
		}
		if hasStep {
			return it, p.fail(at, fmt.Sprintf("%q puts a step on ?", truncate(text)), "write * instead of ?")
		}
	}

	var err error
	if hasStep {
		it.step, err = p.parseStep(f, text, at, "*")
	}
	return it, err
}

// parseStep parses the step after the / of an item. It rejects a step that exceeds the field's
// number of values, because */90 in the minute field would actually fire every hour.
func (p *parser) parseStep(f *fieldSpec, text string, at int, base string) (uint8, error) {
	size := f.count()
	i := strings.IndexByte(text, '/') + 1
	stepText := text[i:]
	at += i

	step, ok := parseNumber(stepText)
	switch {
	case stepText == "":
		return 0, p.fail(at, fmt.Sprintf("%q has no step after the /", truncate(text)),
			fmt.Sprintf("write %s/2 for every second one", base))
	case !ok:
		return 0, p.fail(at, fmt.Sprintf("%q is not a step", truncate(stepText)), "a step is a whole number, at least 1")
	case step == 0:
		return 0, p.fail(at, "the step must not be 0", fmt.Sprintf("use 1 to %d", size))
	case step > size:
		hint := fmt.Sprintf("use 1 to %d", size)
		if f.field <= fieldHour {
			hint += "; for an interval that cron cannot express, use core.Every"
		} else if f.field == fieldDom {
			// cronie users write */100,1-7 * MON, because a leading * makes cronie require both day fields.
			hint += "; for the first Monday of a month, write * in this field and MON#1 as the day of the week"
		}
		msg := fmt.Sprintf("a step of %s is more than the %d values of the %s field", truncate(stepText), size, f.name)
		return 0, p.fail(at, msg, hint)
	}
	return uint8(step), nil
}

// parseValue parses a number or a name.
func (p *parser) parseValue(f *fieldSpec, text string, at int) (int, error) {
	if text == "" {
		return 0, p.fail(at, fmt.Sprintf("a value is missing in the %s field", f.name), "a range is FIRST-LAST")
	}

	if n, ok := parseNumber(text); ok {
		top := f.max
		if f.field == fieldDow {
			top = 7
		}
		if n < f.min || n > top {
			return 0, p.fail(at, fmt.Sprintf("%s is out of range for the %s field", truncate(text), f.name), "use "+f.values)
		}
		return n, nil
	}

	if len(text) == 3 && f.names != "" {
		if i := strings.Index(f.names, strings.ToUpper(text)); i >= 0 && i%3 == 0 {
			return f.min + i/3, nil
		}
	}

	return 0, p.fail(at, fmt.Sprintf("%q is not a value of the %s field", truncate(text), f.name), "use "+f.values)
}

// parseNumber parses an unsigned decimal integer. It returns 99999 for any value above 9999.
func parseNumber(text string) (int, bool) {
	n := 0
	for i := range len(text) {
		c := text[i]
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int(c-'0')
		if n > 9999 {
			n = 99999
		}
	}
	return n, text != ""
}
