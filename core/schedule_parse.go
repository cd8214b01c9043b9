package core

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/anarchon-go/anarchon/core/cron"
)

// ParseSchedule parses a schedule from a configuration file, a database or user input. It accepts
// these forms, which include the String of every built-in schedule:
//
//	30 2 * * *                         a cron expression in loc; see package core/cron
//	@daily                             a cron macro in loc
//	CRON_TZ=Europe/Athens 30 2 * * *   a cron expression in the named zone; also TZ=
//	30 2 * * * Europe/Athens           the same
//	every 1h30m                        Every; also @every 1h30m
//	at 2027-03-27T09:00:00+02:00       At, with a time in RFC 3339 format
//	manual                             Manual
//
// loc applies only to a cron expression that names no zone; nil means UTC. Unlike in robfig/cron,
// @every is aligned to the Unix epoch, not to the start of the process.
//
// The error for an invalid cron expression is a [*cron.ParseError].
func ParseSchedule(text string, loc *time.Location) (Schedule, error) {
	keyword, rest := cutWord(text)

	key, zone, hasValue := strings.Cut(keyword, "=")
	isZoneKey := strings.EqualFold(key, "TZ") || strings.EqualFold(key, "CRON_TZ")
	if hasValue && isZoneKey {
		// robfig/cron allows a zone before @every, where it has no effect.
		if next, interval := cutWord(rest); strings.EqualFold(next, "@every") {
			if _, err := loadNamedZone(strings.Trim(zone, `"'`)); err != nil {
				return nil, fmt.Errorf("schedule %s: %w", quoteStart(text), err)
			}
			return parseEvery(text, interval)
		}
	}

	switch strings.ToLower(keyword) {
	case "every", "@every":
		return parseEvery(text, rest)
	case "at":
		t, err := time.Parse(time.RFC3339, rest)
		if err != nil {
			return nil, fmt.Errorf("schedule %s: the time must be in RFC 3339 format, with a UTC offset; "+
				"write it as: at 2027-03-27T09:00:00Z", quoteStart(text))
		}
		if year := t.UTC().Year(); year < 0 || year > 9999 { // String could not be parsed again
			return nil, fmt.Errorf("schedule %s: the year in UTC must be 0 to 9999", quoteStart(text))
		}
		return At(t), nil
	case "manual":
		if rest != "" {
			return nil, fmt.Errorf("schedule %s: nothing may follow the keyword; write it as: manual", quoteStart(text))
		}
		return Manual, nil
	}

	if _, err := time.ParseDuration(keyword); err == nil && rest == "" {
		return nil, fmt.Errorf("schedule %s: an interval is written as: every %.80s", quoteStart(text), keyword)
	}
	return parseCron(text, cmp.Or(loc, time.UTC))
}

func parseEvery(text, interval string) (Schedule, error) {
	d, err := time.ParseDuration(strings.Join(strings.Fields(interval), ""))
	switch {
	case err != nil:
		return nil, fmt.Errorf("schedule %s: invalid interval; write it as: every 1h30m", quoteStart(text))
	case d < time.Second || d%time.Millisecond != 0:
		return nil, fmt.Errorf("schedule %s: an interval must be a whole number of milliseconds, at least 1 s", quoteStart(text))
	}
	return Every(d), nil
}

// parseCron parses a cron expression that may be followed by the name of a zone.
func parseCron(text string, loc *time.Location) (Schedule, error) {
	s, exprErr := cron.Parse(text, loc)
	if exprErr == nil {
		return s, nil
	}

	text = strings.TrimRightFunc(text, unicode.IsSpace)
	i := strings.LastIndexAny(text, " \t")
	if i < 0 {
		return nil, exprErr
	}
	expr, name := text[:i], text[i+1:]

	// The zone of loc need not be in the tz database, so it is not loaded again.
	if name != loc.String() {
		if !unicode.IsLetter(rune(name[0])) {
			return nil, exprErr
		}

		named, err := loadNamedZone(name)
		if err != nil {
			// Without a slash before a letter, the word is more likely a misspelled field or a command.
			_, city, _ := strings.Cut(name, "/")
			hasCity := city != "" && unicode.IsLetter(rune(city[0]))
			if name != "Local" && !hasCity {
				return nil, exprErr
			}
			return nil, fmt.Errorf("schedule %s: %w", quoteStart(text), err)
		}
		loc = named
	}

	s, err := cron.Parse(expr, loc)
	if err != nil {
		return nil, err
	}

	suffix := cron.MustParse("@daily", loc).Location().String() // differs from name for time.Local
	if prefix := s.Location().String(); prefix != suffix {
		return nil, fmt.Errorf("schedule %s names two time zones, %s and %s; remove one", quoteStart(text), prefix, name)
	}
	return s, nil
}

// loadNamedZone loads a zone that is the same on every machine.
func loadNamedZone(name string) (*time.Location, error) {
	const remedy = "use a name from the tz database, such as Europe/Athens or UTC"
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("the time zone %q is not the same on every machine; %s", name, remedy)
	}

	loc, err := cron.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("%w; %s, and import time/tzdata if the machine has no time zone data", err, remedy)
	}
	return loc, nil
}

// cutWord returns the first word of text and the remainder, both without surrounding white space.
func cutWord(text string) (word, rest string) {
	text = strings.TrimSpace(text)
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], strings.TrimSpace(text[i:])
	}
	return text, ""
}

// quoteStart quotes text for an error message, truncating a long text.
func quoteStart(text string) string {
	const maxQuoted = 80
	if len(text) <= maxQuoted {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%q…", strings.ToValidUTF8(text[:maxQuoted], ""))
}
