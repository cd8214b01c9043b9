package operatorcmd

import (
	"regexp"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// slotPattern matches a time as the commands, the logs and the status page print it. The groups are the
// date, the hour and minute, the seconds, and the zone as an offset or else as an abbreviation.
var slotPattern = regexp.MustCompile(`^\s*(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) +)?(\d{4}-\d\d-\d\d)(?:T| +)(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?` +
	` *(?:([+-]\d\d(?::?\d\d)?)|([A-Za-z]+))?\s*$`)

// offsetLayouts holds the layout of a zone's offset for each length.
var offsetLayouts = map[int]string{len("+03"): "-07", len("+0545"): "-0700", len("+05:45"): "-07:00"}

// parseSlot parses the -slot flag. loc is the zone of a time that names none. In an hour that the clock
// repeats, such a time can stand for either instant.
func parseSlot(text string, loc *time.Location) (int64, error) {
	invalid := cli.Usagef(`-slot is %q; it must be a time after 1970, such as "2026-03-05 02:30" or 2026-03-05T02:30:00Z`, text)
	match := slotPattern.FindStringSubmatch(text)
	if match == nil {
		return 0, invalid
	}

	date, minute, seconds := match[1], match[2], match[3]
	offset, abbreviation := match[4], match[5]
	if seconds == "" {
		seconds = ":00"
	}
	layout := time.DateTime
	value := date + " " + minute + seconds

	isUTC := abbreviation == "Z" || abbreviation == "UTC" || abbreviation == "GMT"
	needsLookup := abbreviation != "" && !isUTC
	switch {
	case isUTC:
		loc = time.UTC
	case needsLookup:
		layout += " MST"
		value += " " + abbreviation
	case offset != "":
		layout += offsetLayouts[len(offset)]
		value += offset
	}

	at, err := time.ParseInLocation(layout, value, loc)
	if err != nil || at.UnixMilli() <= 0 {
		return 0, invalid
	}

	// Package time takes an abbreviation that loc does not have for UTC.
	if inEffect, _ := at.In(loc).Zone(); needsLookup && inEffect != abbreviation {
		return 0, cli.Usagef("-slot is %q, but the time zone %s does not use %s at that time; give the slot's zone with -tz, such as -tz Europe/Athens",
			text, output.ZoneName(loc), abbreviation)
	}
	return at.UnixMilli(), nil
}
