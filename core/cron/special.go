package cron

import (
	"fmt"
	"strings"
)

// parseSpecial parses the L, W and # items of the day fields. For any other text, it returns false
// and no error.
func (p *parser) parseSpecial(f *fieldSpec, text string, at int) (item, bool, error) {
	switch f.field {
	case fieldDom:
		return p.parseSpecialDom(strings.ToUpper(text), at)
	case fieldDow:
		return p.parseSpecialDow(f, strings.ToUpper(text), at)
	}
	return item{}, false, nil
}

// parseSpecialDom parses L, L-n, nW and LW.
func (p *parser) parseSpecialDom(text string, at int) (item, bool, error) {
	fail := func(at int, msg, hint string) (item, bool, error) { return item{}, false, p.fail(at, msg, hint) }
	switch {
	case text == "L":
		return item{kind: kindLast}, true, nil
	case text == "LW":
		return item{kind: kindLastWorkday}, true, nil
	case strings.HasPrefix(text, "L-"):
		n, ok := parseNumber(text[2:])
		if !ok || n < 1 || n > 30 {
			return fail(at+2, fmt.Sprintf("%q is not a number of days before the last of the month", truncate(text[2:])),
				"write L for the last day, L-1 to L-30 for an earlier one")
		}
		return item{kind: kindLast, lo: uint8(n)}, true, nil
	case strings.HasSuffix(text, "W"):
		n, ok := parseNumber(text[:len(text)-1])
		if !ok || n < 1 || n > 31 {
			return fail(at, fmt.Sprintf("%q has no day of the month before the W", truncate(text)),
				"write 1W to 31W for the workday nearest to a day, LW for the last workday of the month")
		}
		return item{kind: kindNearest, lo: uint8(n)}, true, nil
	case strings.HasSuffix(text, "L"):
		return fail(at, fmt.Sprintf("%q is not a day of the month", truncate(text)),
			"write L for the last day, L-3 for the third before it; 5L, the last Friday, goes into the day-of-week field")
	case strings.Contains(text, "#"):
		return fail(at, "# is for the day-of-week field", "5#3 there is the third Friday")
	}
	return item{}, false, nil
}

// parseSpecialDow parses nL and n#k.
func (p *parser) parseSpecialDow(f *fieldSpec, text string, at int) (item, bool, error) {
	fail := func(at int, msg, hint string) (item, bool, error) { return item{}, false, p.fail(at, msg, hint) }
	if day, nth, ok := strings.Cut(text, "#"); ok {
		dow, err := p.parseValue(f, day, at)
		if err != nil {
			return item{}, false, err
		}
		n, ok := parseNumber(nth)
		if !ok || n < 1 || n > 5 {
			return fail(at+len(day)+1, fmt.Sprintf("%q is not a week of the month", truncate(nth)), "use 1 to 5, or 5L for the last Friday")
		}
		return item{kind: kindNthDow, lo: f.fold(dow), hi: uint8(n)}, true, nil
	}

	switch {
	case text == "L":
		return fail(at, "L alone does not name a weekday",
			"write 5L for the last Friday of the month, or L in the day-of-month field for the last day")
	case strings.HasSuffix(text, "L"):
		dow, err := p.parseValue(f, text[:len(text)-1], at)
		if err != nil {
			return item{}, false, err
		}
		return item{kind: kindLastDow, lo: f.fold(dow)}, true, nil
	case strings.HasSuffix(text, "W"):
		return fail(at, "W is for the day-of-month field", "15W there is the workday nearest to the 15th")
	}
	return item{}, false, nil
}
