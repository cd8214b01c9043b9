// Package jobsettings parses the settings of a job. A jobs file and the settings comments of a
// crontab both use it, so that they accept the same keys and values and have the same defaults.
package jobsettings

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/base/yamlkeys"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Keys lists the keys that [Settings.Set] accepts.
var Keys = []string{
	"jitter", "max-late", "lease", "heartbeat", "catch-up", "overlap", "max-attempts", "history-size", "stop-timeout",
	"no-catch-up-when-new", "timeout", "retries", "retry-delay", "retry-for",
}

const (
	defaultRetryDelay = 10 * time.Second
	maxRetries        = 1000
	// minMaxLate is the lower bound of a command's default MaxLate. It exceeds the 10 s of clock
	// skew that core tolerates.
	minMaxLate = 15 * time.Second
)

// Settings holds the settings of one job. A zero field was not set.
type Settings struct {
	Timing     core.Timing
	Timeout    time.Duration
	Retries    int // how often a failed command is repeated after its first start
	RetryDelay time.Duration

	catchUpWhenNew bool // no-catch-up-when-new was explicitly set to false
}

// ForCommand returns s with the defaults for a shell command whose slots are at least gap apart.
// Commands are rarely idempotent, so a run starts at most once and a new job is not caught up.
// MaxLate is shortened for frequent slots, because the store must remember every slot within it.
func (s Settings) ForCommand(gap time.Duration) Settings {
	t := &s.Timing
	t.MaxAttempts = cmp.Or(t.MaxAttempts, 1)
	t.NoCatchUpWhenNew = !s.catchUpWhenNew
	if gap < time.Minute {
		t.MaxLate = cmp.Or(t.MaxLate, max(gap, minMaxLate))
	}

	if s.Retries > 0 {
		s.RetryDelay = cmp.Or(s.RetryDelay, defaultRetryDelay)
	}
	return s
}

// Set parses the value of one of [Keys]. The error quotes the value but not the key.
func (s *Settings) Set(key, value string) error {
	t := &s.Timing
	var err error
	switch key {
	case "jitter":
		t.Jitter, err = parseDurationOrDisabled(value)
	case "catch-up":
		t.CatchUp, err = parseDurationOrDisabled(value)
	case "retry-for":
		t.RetryFor, err = parseRetryFor(value)
	case "max-late":
		t.MaxLate, err = parseDuration(value)
	case "lease":
		t.Lease, err = parseDuration(value)
	case "heartbeat":
		t.Heartbeat, err = parseDuration(value)
	case "stop-timeout":
		t.StopTimeout, err = parseDuration(value)
	case "no-catch-up-when-new":
		t.NoCatchUpWhenNew, err = parseBool(value)
		s.catchUpWhenNew = !t.NoCatchUpWhenNew
	case "overlap":
		if t.Overlap.UnmarshalText([]byte(keyword(value))) != nil {
			err = fmt.Errorf("%s must be skip or allow", yamlkeys.Quote(value))
		}
	case "max-attempts":
		t.MaxAttempts, err = parseCount(value)
	case "history-size":
		t.HistorySize, err = parseCount(value)
	case "timeout":
		s.Timeout, err = parseDurationOrDisabled(value)
		s.Timeout = max(s.Timeout, 0) // core.Disabled is negative, but no timeout is 0
	case "retries":
		s.Retries, err = parseRetries(value)
	case "retry-delay":
		s.RetryDelay, err = parseDuration(value)
	default:
		err = fmt.Errorf("%s cannot be applied, because the setting is unknown; remove it", yamlkeys.Quote(value))
	}
	return err
}

// parseDuration parses a positive duration. It rejects zero, because core treats zero as the default
// while many users would expect it to mean disabled.
func parseDuration(value string) (time.Duration, error) {
	d, err := time.ParseDuration(FoldFullWidth(value))
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%s must be a duration such as 30s or 1m30s", yamlkeys.Quote(value))
	}
	return d, nil
}

// parseDurationOrDisabled is like parseDuration, but also accepts "disabled".
func parseDurationOrDisabled(value string) (time.Duration, error) {
	if keyword(value) == "disabled" {
		return core.Disabled, nil
	}

	d, err := parseDuration(value)
	if err != nil {
		return 0, fmt.Errorf("%w, or disabled", err)
	}
	return d, nil
}

// parseRetryFor checks the range too, so that the error has the setting's line and spelling.
func parseRetryFor(value string) (time.Duration, error) {
	d, err := parseDurationOrDisabled(value)
	inRange := control.MinRetryFor <= d && d <= control.MaxRetryFor
	isAllowed := inRange || d == core.Disabled
	if err != nil || !isAllowed {
		return 0, fmt.Errorf("%s must be a duration from 2m to 168h, or disabled; use retries for a shorter failure", yamlkeys.Quote(value))
	}
	return d, nil
}

// ParseTime parses the start or end time of a job.
func ParseTime(value string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, FoldFullWidth(value))
	if err != nil {
		return t, fmt.Errorf("%s must be an RFC 3339 time with a UTC offset, such as 2027-03-27T09:00:00Z", yamlkeys.Quote(value))
	}
	return t, nil
}

func parseRetries(value string) (int, error) {
	n, err := strconv.Atoi(FoldFullWidth(value))
	if err != nil || n < 0 || n > maxRetries {
		return 0, fmt.Errorf("%s must be a whole number from 0 to %d", yamlkeys.Quote(value), maxRetries)
	}
	return n, nil
}

func parseCount(value string) (int, error) {
	n, err := strconv.Atoi(FoldFullWidth(value))
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%s must be a whole number of at least 1", yamlkeys.Quote(value))
	}
	return n, nil
}

func parseBool(value string) (bool, error) {
	word := keyword(value)
	if word != "true" && word != "false" {
		return false, fmt.Errorf("%s must be true or false", yamlkeys.Quote(value))
	}
	return word == "true", nil
}

// keyword returns value in lower-case ASCII, for comparison with fixed keywords.
func keyword(value string) string { return strings.ToLower(FoldFullWidth(value)) }

// FoldFullWidth converts the full-width letters, digits and punctuation of East Asian keyboards to
// ASCII.
func FoldFullWidth(s string) string {
	const first, last = '\uff01', '\uff5e' // the full-width forms of '!' and '~'
	return strings.Map(func(r rune) rune {
		if first <= r && r <= last {
			return r - first + '!'
		}
		return r
	}, s)
}
