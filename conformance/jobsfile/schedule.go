package jobsfile

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

// Schedule parses a cron expression or an interval such as "every 5m".
func Schedule(text string, loc *time.Location) (core.Schedule, error) {
	words := strings.Fields(foldFullWidth(text))
	if len(words) < 2 || !strings.EqualFold(words[0], "every") {
		bare := strings.TrimPrefix(strings.TrimSpace(text), "@every ")
		if _, err := time.ParseDuration(bare); err == nil {
			return nil, fmt.Errorf("schedule %q: an interval is written as: every %s", text, bare)
		}
		s, err := cron.Parse(text, loc)
		if err != nil {
			return nil, withFileHint(err)
		}
		return s, nil
	}
	d, err := time.ParseDuration(strings.Join(words[1:], ""))
	switch {
	case err != nil:
		return nil, fmt.Errorf("schedule %q: invalid interval; write it as: every 1h30m", text)
	case d < time.Second || d%time.Millisecond != 0:
		return nil, fmt.Errorf("schedule %q: an interval must be a whole number of milliseconds, at least 1 s", text)
	}
	return core.Every(d), nil
}

// withFileHint rewrites the hint of a cron.ParseError to refer to the jobs file syntax instead of
// the Go API.
func withFileHint(err error) error {
	var parseErr *cron.ParseError
	if !errors.As(err, &parseErr) {
		return err
	}
	hinted := *parseErr
	hinted.Hint = strings.ReplaceAll(hinted.Hint, "use core.Every", "write an interval as: every 90m")
	return &hinted
}
