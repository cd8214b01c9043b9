package overview

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
)

// Schedule parses a stored schedule, which is the output of its String method. It returns nil for
// schedules that this process cannot compute: custom implementations, and those in the zone
// "Local", which differs between machines.
func Schedule(text string) core.Schedule {
	if span, ok := strings.CutPrefix(text, "every "); ok {
		d, err := time.ParseDuration(span)
		if err != nil || d < time.Second || d%time.Millisecond != 0 {
			return nil
		}
		return core.Every(d)
	}
	i := strings.LastIndexByte(text, ' ')
	if i < 0 || text[i+1:] == "" || text[i+1:] == "Local" {
		return nil
	}
	loc, err := time.LoadLocation(text[i+1:])
	if err != nil {
		return nil
	}
	s, err := cron.Parse(text[:i], loc)
	if err != nil {
		return nil
	}
	return s
}

// After returns the next n slots; fewer if the schedule ends.
func After(s core.Schedule, after time.Time, n int) []time.Time {
	slots := make([]time.Time, 0, n)
	for range n {
		if after = s.Next(after); after.IsZero() {
			break
		}
		slots = append(slots, after)
	}
	return slots
}
