package cli

import (
	"errors"
	"math"
	"strings"
	"time"
)

// DaysDuration is a duration flag that also accepts a leading number of days of 24 hours, as in 3d
// or 1d12h.
type DaysDuration time.Duration

var errDaysDuration = errors.New("it must be a duration such as 90m, 2h or 1d12h, of at most 292 years")

func (d *DaysDuration) Set(text string) error {
	days, rest, hasDays := strings.Cut(text, "d")
	if !hasDays {
		days, rest = "0", text
	} else if rest == "" {
		rest = "0"
	} else if strings.ContainsAny(rest, "+-") {
		return errDaysDuration
	}

	// ParseDuration has no unit for days, so parse them as hours and multiply by 24 below.
	hours, daysErr := time.ParseDuration(days + "h")
	length, err := time.ParseDuration(rest)
	isWellFormed := daysErr == nil && err == nil && strings.Trim(days, "0123456789.") == ""
	overflows := hours > (math.MaxInt64-max(length, 0))/24
	if !isWellFormed || overflows {
		return errDaysDuration
	}

	*d = DaysDuration(24*hours + length)
	return nil
}

func (d *DaysDuration) String() string {
	if *d == 0 {
		return "0" // the help text omits this default
	}
	return time.Duration(*d).String()
}

func (*DaysDuration) Type() string { return "duration" }
