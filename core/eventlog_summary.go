package core

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/machine"
)

const (
	maxJobsInFull     = 3                // how many jobs of a burst are logged at warning level
	maxNamesInSummary = 5                // how many jobs a summary names
	burstGap          = 10 * time.Second // a burst ends this long after its last warning
	maxBurstLength    = time.Minute      // bounds the delay of a summary while warnings keep coming
)

// skipMissed is the reason under which Missed events are summarized. No Skipped event has it.
const skipMissed SkipReason = "missed"

// slotSummary stands in the log for the warnings of a burst. It is only logged.
type slotSummary struct {
	reason      SkipReason
	jobs        []string // sorted
	first, last int64    // the oldest and the newest slot of any job
}

func (s slotSummary) attrs() []slog.Attr {
	names := strings.Join(s.jobs[:min(len(s.jobs), maxNamesInSummary)], ", ")
	return []slog.Attr{
		slog.Int("jobs", len(s.jobs)),
		slog.String("including", names),
		slog.String("slot", machine.SlotText(s.first)),
		attrIf(s.reason != skipMissed, slog.String("why", string(s.reason))),
		lastAttr(s.first, s.last),
	}
}

// warningBurst is a sequence of warnings about slots that were not run for the same reason.
type warningBurst struct {
	reason      SkipReason
	inFull      map[string]bool // has every job of the burst; true for the first maxJobsInFull
	first, last int64           // the oldest and the newest slot of any job
	start, end  time.Time       // each warning postpones end
}

// summarizer keeps one cause, such as an outage, from logging a warning for every job. The first
// jobs of a burst are logged in full and without delay. Further jobs are logged at debug level, and
// a summary follows when the burst ends. The zero value is ready to use.
type summarizer struct {
	bursts []*warningBurst // at most one per reason
}

// record adds e to its burst, if e is a warning about slots, and returns the level at which to log
// e. Call takeEnded first.
func (s *summarizer) record(now time.Time, e Event) slog.Level {
	level := e.level()
	skip, ok := asSkipped(e)
	if !ok || level != slog.LevelWarn {
		return level
	}

	i := slices.IndexFunc(s.bursts, func(b *warningBurst) bool { return b.reason == skip.Reason })
	if i < 0 {
		i = len(s.bursts)
		s.bursts = append(s.bursts, &warningBurst{
			reason: skip.Reason,
			inFull: map[string]bool{},
			first:  skip.Slot,
			last:   skip.Last,
			start:  now,
		})
	}

	b := s.bursts[i]
	b.first = min(b.first, skip.Slot)
	b.last = max(b.last, skip.Last)
	b.end = b.start.Add(min(now.Sub(b.start)+burstGap, maxBurstLength))

	if _, seen := b.inFull[skip.Job]; !seen {
		b.inFull[skip.Job] = len(b.inFull) < maxJobsInFull
	}
	if !b.inFull[skip.Job] {
		return slog.LevelDebug
	}
	return level
}

// asSkipped returns a Skipped or Missed event in one form; ok is false for other events.
func asSkipped(e Event) (s Skipped, ok bool) {
	if e, missed := e.(Missed); missed {
		return Skipped{Job: e.Job, Slot: e.First, Last: e.Last, Reason: skipMissed}, true
	}
	s, ok = e.(Skipped)
	return s, ok
}

// takeEnded removes the bursts that have ended by now. It returns a summary for each burst that has
// jobs which were not logged in full.
func (s *summarizer) takeEnded(now time.Time) (summaries []slotSummary) {
	s.bursts = slices.DeleteFunc(s.bursts, func(b *warningBurst) bool {
		ended := !now.Before(b.end)
		if ended && len(b.inFull) > maxJobsInFull {
			jobs := slices.Sorted(maps.Keys(b.inFull))
			summaries = append(summaries, slotSummary{reason: b.reason, jobs: jobs, first: b.first, last: b.last})
		}
		return ended
	})
	return summaries
}

// nextEnd returns the time at which the next burst ends; ok is false if there is no burst.
func (s *summarizer) nextEnd() (end time.Time, ok bool) {
	if len(s.bursts) == 0 {
		return time.Time{}, false
	}
	next := slices.MinFunc(s.bursts, func(a, b *warningBurst) int { return a.end.Compare(b.end) })
	return next.end, true
}
