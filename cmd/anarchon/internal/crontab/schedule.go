package crontab

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

const fieldValue = `[\d*?]|\dw|lw?|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|sun|mon|tue|wed|thu|fri|sat`

// The range of the year field is that of supercronic.
const minYear, maxYear = 1970, 2099

var (
	// fieldLike matches a word that has the form of a cron field, although it may be out of range.
	// Only such words reach the cron parser, whose errors quote their input.
	fieldLike = regexp.MustCompile(`^(?i)(` + fieldValue + `)(` + fieldValue + `|[,/#~-])*$`)
	letters   = regexp.MustCompile(`^[A-Za-z]+$`)
	digits    = regexp.MustCompile(`^\d+$`)
	// randomValue matches the random ranges of cronie (0~30) and the hashed values of Jenkins (H/15).
	randomValue = regexp.MustCompile(`^(\d*~\d*|H(\(\d+-\d+\))?)(/\d+)?$`)

	fieldNames = [...]string{"minute", "hour", "day of month", "month", "day of week"}
	macros     = []string{"@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"}
)

// cutSchedule parses the schedule at the start of a job's line, and returns its fields, of which a
// macro has none, and the rest of the line.
//
// A schedule has five fields, six with the seconds first, or seven with the year last. Nothing marks
// where the command starts, so the form of the words after the fifth decides. The year is returned
// in fields, but is not part of s.
func cutSchedule(line string, zone *time.Location, system bool) (s core.Schedule, fields []string, rest string, err error) {
	if line[0] == '@' {
		s, rest, err = cutMacro(line, zone)
		return s, nil, rest, err
	}

	if fields, rest, err = cutFiveFields(line); err != nil {
		return nil, nil, "", err
	}

	// Normally the sixth word cannot be a field, as in "30 2 * * * backup".
	withoutSeconds, withoutSecondsErr := parseFields(fields, zone)
	sixthWord, afterSixth := cutWord(rest)
	if !fieldLike.MatchString(sixthWord) {
		return withoutSeconds, fields, rest, withoutSecondsErr
	}

	// A word such as "mon" may also be a program or a user, and a number may be a user ID.
	mustBeField := func(word string) bool {
		mayBeUserID := system && digits.MatchString(word)
		return fieldLike.MatchString(word) && !letters.MatchString(word) && !mayBeUserID
	}

	// Parse the line again with the seconds first. A further field is then the year.
	withSeconds, withSecondsErr := parseFields(append(fields, sixthWord), zone)
	if seventhWord, afterSeventh := cutWord(afterSixth); withSecondsErr == nil && mustBeField(seventhWord) {
		if eighthWord, _ := cutWord(afterSeventh); mustBeField(eighthWord) {
			return nil, nil, "", errors.New("the schedule has more than seven fields; write five, or seven with the seconds first and the year last")
		}
		return withSeconds, append(fields, sixthWord, seventhWord), afterSeventh, nil
	}

	// Five fields are valid, and the sixth word may be a program or a user. That reading holds if six
	// fields are invalid or would leave no command.
	if withoutSecondsErr == nil && !mustBeField(sixthWord) {
		if withSecondsErr != nil || afterSixth == "" {
			return withoutSeconds, fields, rest, nil
		}
		return nil, nil, "", fmt.Errorf("the line is ambiguous: %q may be the last of six fields, or the program or user after five; "+
			"write a day as a range, such as MON-MON or 1-1, or a program with its path", sixthWord)
	}
	return withSeconds, append(fields, sixthWord), afterSixth, withSecondsErr
}

func cutFiveFields(line string) (fields []string, rest string, err error) {
	rest = line
	for _, name := range fieldNames {
		var field string
		field, rest = cutWord(rest)
		switch {
		case randomValue.MatchString(field):
			return nil, "", fmt.Errorf(`the %s field has a random value, on which hosts could not agree; write a fixed value, and for a random delay put "# anarchon: jitter=10m" above the line`, name)
		case fieldLike.MatchString(field):
			fields = append(fields, field)
		case len(fields) == 0:
			return nil, "", errors.New("the line is not a job, a variable or a comment; " +
				"begin it with a schedule such as 30 2 * * *, with NAME= (without export), or with #")
		default:
			return nil, "", fmt.Errorf("the %s field is missing or invalid; "+
				"write minute, hour, day of month, month and day of week before the command, "+
				"with numbers or three-letter names, separated by spaces or tabs", name)
		}
	}
	return fields, rest, nil
}

func parseFields(fields []string, zone *time.Location) (core.Schedule, error) {
	s, err := cron.Parse(strings.Join(fields, " "), zone)
	if err != nil {
		return nil, fmt.Errorf("invalid schedule of %d fields: %s", len(fields), crontabAdvice.Replace(err.Error()))
	}
	return s, nil
}

// parseYears returns the first and the last second of a year or of a range of years.
func parseYears(field string, zone *time.Location) (start, end time.Time, err error) {
	from, to, isRange := strings.Cut(field, "-")
	if !isRange {
		to = from
	}
	first, _ := strconv.Atoi(from) // 0 is rejected below
	last, _ := strconv.Atoi(to)
	if first < minYear || last < first || last > maxYear {
		return start, end, fmt.Errorf("the seventh field, the year, is %.40q; "+
			"it must be *, a year from %d to %d, or a range such as 2027-2029; "+
			"for other years, write one line for each range", field, minYear, maxYear)
	}
	return time.Date(first, 1, 1, 0, 0, 0, 0, zone), time.Date(last, 12, 31, 23, 59, 59, 0, zone), nil
}

func cutMacro(line string, zone *time.Location) (s core.Schedule, rest string, err error) {
	macro, rest := cutWord(line)
	macro = strings.ToLower(macro)
	switch {
	case macro == "@reboot":
		return nil, "", errors.New("@reboot is not supported, " +
			"because hosts start at different times and so have no common slot to run once; " +
			"run the command before starting anarchon cron")
	case macro == "@every":
		interval, rest := cutWord(rest)
		next, _ := cutWord(rest)
		_, nextErr := time.ParseDuration(next) // "1h 30m" must not run the program 30m
		hasSecondInterval := nextErr == nil && next != "0"
		s, err = core.ParseSchedule("every "+interval, nil)
		if err != nil || hasSecondInterval {
			return nil, "", errors.New("@every must be followed by one interval of at least 1s in whole milliseconds, " +
				"with the units h, m or s; write it as: @every 1h30m")
		}
		return s, rest, nil
	case !slices.Contains(macros, macro):
		return nil, "", fmt.Errorf("the word after @ is not a known schedule; use %s or @every", strings.Join(macros, ", "))
	}

	s, err = parseFields([]string{macro}, zone)
	return s, rest, err
}
