package jobsfile

import (
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/yamlkeys"
)

// Zone returns the named time zone. It rejects "Local" and the empty name, so that every machine
// uses the same explicitly named zone.
func Zone(name string) (*time.Location, error) { return loadZone(cron.LoadLocation, name) }

func loadZone(load func(string) (*time.Location, error), name string) (*time.Location, error) {
	const known = "Europe/Athens"
	if name == "" || name == "Local" {
		return nil, fmt.Errorf("zone is %q; it must be a name such as %s or UTC, the same on every machine", name, known)
	}

	loc, err := load(name)
	if err == nil {
		return loc, nil
	}

	if _, knownErr := load(known); knownErr != nil {
		return nil, fmt.Errorf("zone %s can't be looked up: this machine has no time zone data; "+
			"install it (the package tzdata), or import time/tzdata into the program: %w", yamlkeys.Quote(name), err)
	}
	return nil, fmt.Errorf("zone %s is unknown; it must be a name from the tz database, such as %s or UTC: %w",
		yamlkeys.Quote(name), known, err)
}

// ZoneIn returns the name of a time zone that is written into a schedule, either before
// the expression (CRON_TZ=Asia/Tokyo) or after it. It returns "" if there is none.
//
// Deprecated: Parse the schedule with [Schedule], and call [cron.Schedule.Location].
func ZoneIn(schedule string) string {
	words := strings.Fields(schedule)
	if len(words) < 2 {
		return ""
	}

	key, name, isAssignment := strings.Cut(strings.Trim(words[0], `"'`), "=")
	isZoneKey := strings.EqualFold(key, "CRON_TZ") || strings.EqualFold(key, "TZ")
	if isAssignment && isZoneKey {
		return strings.Trim(name, `"'`)
	}

	last := words[len(words)-1]
	_, err := time.LoadLocation(last)
	isZone := err == nil && last != "Local"
	followsExpression := len(words) > 5 || strings.HasPrefix(words[0], "@")
	if isZone && followsExpression {
		return last
	}
	return ""
}
