package crontab

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

const fieldValue = `[\d*?]|\dw|lw?|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|sun|mon|tue|wed|thu|fri|sat`

var (
	// fieldLike matches a word that has the form of a cron field, although it may be out of range.
	// Only such words reach the cron parser, whose errors quote their input.
	fieldLike = regexp.MustCompile(`^(?i)(` + fieldValue + `)(` + fieldValue + `|[,/#~-])*$`)
	letters   = regexp.MustCompile(`^[A-Za-z]+$`)
	digits    = regexp.MustCompile(`^\d+$`)

	fieldNames = [...]string{"minute", "hour", "day of month", "month", "day of week"}
	macros     = []string{"@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"}
)

// cutSchedule parses the schedule at the start of a job's line, and returns the rest of the line.
func cutSchedule(line string, zone *time.Location, system bool) (s core.Schedule, rest string, err error) {
	if line[0] == '@' {
		return cutMacro(line, zone)
	}
	var fields []string
	rest = line
	for _, name := range fieldNames {
		var field string
		if field, rest = cutWord(rest); !fieldLike.MatchString(field) {
			if len(fields) == 0 {
				return nil, "", errors.New("the line is not a job, a variable or a comment; begin it with a schedule such as 30 2 * * *, with NAME= (without export), or with #")
			}
			return nil, "", fmt.Errorf("the %s field is missing or invalid; write minute, hour, day of month, month and day of week before the command, with numbers or three-letter names, separated by spaces or tabs", name)
		}
		fields = append(fields, field)
	}
	five, fiveErr := parseFields(fields, zone)
	sixth, afterSixth := cutWord(rest)
	if !fieldLike.MatchString(sixth) {
		return five, rest, fiveErr
	}
	six, sixErr := parseFields(append(fields, sixth), zone)
	// A word such as "mon" may also be a program or a user, and a number may be a user ID.
	if fiveErr == nil && (letters.MatchString(sixth) || system && digits.MatchString(sixth)) {
		if sixErr != nil || afterSixth == "" {
			return five, rest, nil
		}
		return nil, "", fmt.Errorf("the line is ambiguous: %q may be the last of six fields, or the program or user after five; write a day as a range, such as MON-MON or 1-1, or a program with its path", sixth)
	}
	if seventh, _ := cutWord(afterSixth); sixErr == nil && fieldLike.MatchString(seventh) && !letters.MatchString(seventh) && !(system && digits.MatchString(seventh)) {
		return nil, "", errors.New("the schedule has more than six fields; write five, or six with the seconds first")
	}
	return six, afterSixth, sixErr
}

func parseFields(fields []string, zone *time.Location) (core.Schedule, error) {
	s, err := cron.Parse(strings.Join(fields, " "), zone)
	if err != nil {
		// The advice to use core.Manual applies only to Go programs.
		text := strings.Replace(err.Error(), "for a job that runs only when triggered, use core.Manual", "to disable the line, comment it out", 1)
		return nil, fmt.Errorf("invalid schedule of %d fields: %s", len(fields), text)
	}
	return s, nil
}

func cutMacro(line string, zone *time.Location) (s core.Schedule, rest string, err error) {
	macro, rest := cutWord(line)
	switch macro = strings.ToLower(macro); {
	case macro == "@reboot":
		return nil, "", errors.New("@reboot is not supported, because hosts start at different times and so have no common slot to run once; run the command before starting anarchon cron")
	case macro == "@every":
		interval, rest := cutWord(rest)
		next, _ := cutWord(rest)
		_, nextErr := time.ParseDuration(next) // "1h 30m" must not run the program 30m
		if s, err = core.ParseSchedule("every "+interval, nil); err != nil || nextErr == nil && next != "0" {
			return nil, "", errors.New("@every must be followed by one interval of at least 1s in whole milliseconds, with the units h, m or s; write it as: @every 1h30m")
		}
		return s, rest, nil
	case !slices.Contains(macros, macro):
		return nil, "", fmt.Errorf("the word after @ is not a known schedule; use %s or @every", strings.Join(macros, ", "))
	}
	s, err = parseFields([]string{macro}, zone)
	return s, rest, err
}
