package jobsfile

import (
	"errors"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsettings"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

// Schedule is like [core.ParseSchedule], but its errors suggest the syntax of a jobs file instead of
// the Go API. It also accepts an interval that is written in full-width characters.
func Schedule(text string, loc *time.Location) (core.Schedule, error) {
	folded := jobsettings.FoldFullWidth(text)
	if words := strings.Fields(folded); len(words) > 0 && strings.EqualFold(words[0], "every") {
		text = folded
	}
	s, err := core.ParseSchedule(text, loc)
	return s, withFileHint(err)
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
	hinted.Hint = strings.ReplaceAll(hinted.Hint, "use core.Manual", "write: manual")
	return &hinted
}
