package core

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
)

// missedSummary stands in the log for the Missed events of several jobs, so that one outage causes
// one warning. It is only logged.
type missedSummary struct {
	jobs        []string // sorted
	first, last int64    // the oldest and the newest missed slot of any job
}

// maxNamesInSummary is how many jobs a missedSummary names in the log.
const maxNamesInSummary = 5

// summarizeMissed summarizes the Missed events among events; ok is false unless they concern
// several jobs.
func summarizeMissed(events []Event) (s missedSummary, ok bool) {
	jobs := make(map[string]bool)
	for _, e := range events {
		if e, missed := e.(Missed); missed {
			if len(jobs) == 0 {
				s.first, s.last = e.First, e.Last
			}
			s.first, s.last, jobs[e.Job] = min(s.first, e.First), max(s.last, e.Last), true
		}
	}
	if len(jobs) < 2 {
		return missedSummary{}, false
	}
	s.jobs = slices.Sorted(maps.Keys(jobs))
	return s, true
}

func (s missedSummary) attrs() []slog.Attr {
	names := strings.Join(s.jobs[:min(len(s.jobs), maxNamesInSummary)], ", ")
	return []slog.Attr{slog.Int("jobs", len(s.jobs)), slog.String("including", names), slog.String("slot", slotText(s.first)), lastAttr(s.first, s.last)}
}
