package lifetest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// historyLength is the default HistorySize, and the length of the history on a job's page.
const historyLength = 100

const missedButNotDue = "shows a time as missed at which the job was not due"

// readHistory returns what "anarchon runs JOB" shows.
func (l *life) readHistory() (overview.JobJSON, []store.Attempt) {
	jobs, err := overview.List(l.t.Context(), l.store, []string{jobName})
	l.must(err)
	attempts, err := operator.History(l.t.Context(), l.store, jobName, historyLength)
	l.must(err)

	job := &jobs[0]
	job.Summarize(overview.Schedule(job.ScheduleText()), attempts, historyLength, true)
	return job.JSON(), attempts
}

// hasHistory reports whether a tool can compute the job's slots now.
func (l *life) hasHistory() bool { return l.started > 0 && !l.isClaimOnly && !l.isStoreDown }

// compareHistory compares the slots that did not run, and the durations of the others, with the rules.
func (l *life) compareHistory() {
	if !l.hasHistory() {
		return
	}

	job, attempts := l.readHistory()
	l.compareReasons(runs, job, attempts)
	for _, a := range attempts {
		took, isKnown := overview.Duration(a)
		if a.Status != store.StatusRunning {
			l.compareDuration(runs, a.Token, took, isKnown)
		}
	}
}

func (l *life) compareReasons(v view, job overview.JobJSON, attempts []store.Attempt) {
	// A full history does not show the slots before the oldest run of which it has all attempts.
	var since time.Time
	if size := cmp.Or(l.job.Timing.HistorySize, historyLength); len(attempts) >= size {
		since = time.Now()
		for _, a := range attempts[:size] {
			if a.Attempt == 1 {
				since = store.Time(a.Slot)
			}
		}
	}

	for _, hole := range job.Holes {
		for _, t := range []time.Time{hole.First, hole.Last} {
			if l.findSlot(t) == nil && reason(hole.Why) == wasMissed {
				l.disagree(&disagreement{view: v, what: missedButNotDue, slot: t})
			}
		}
	}

	for _, s := range l.slots {
		if s.at.After(since) && isOlder(s.at, chance) {
			l.compareReason(v, s, job)
		}
	}
}

func (l *life) compareReason(v view, s *slot, job overview.JobJSON) {
	got := unlisted
	isClosed := false
	for _, hole := range job.Holes {
		if !s.at.Before(hole.First) && !s.at.After(hole.Last) {
			got = reason(hole.Why)
			isClosed = hole.Closed != nil
		}
	}
	if job.Waiting != nil && job.Waiting.Slot.Equal(s.at) {
		got = waiting
	}

	wrong := func(format string, args ...any) {
		l.disagree(&disagreement{view: v, what: fmt.Sprintf(format, args...), slot: s.at})
	}
	if s.call != nil {
		if got != unlisted {
			wrong("shows a slot that ran as %q", got)
		}
		return
	}

	// A range of slots can include a slot of another version of the job.
	if !s.isSure && got != waiting && !isEndOfHole(s, job) {
		return
	}

	s.wasShownAsMissed = s.wasShownAsMissed || got == wasMissed
	switch allowed := l.allowedReasons(s); {
	case !slices.Contains(allowed, got):
		what := fmt.Sprintf("shows a slot as %q, want one of %q", got, allowed)
		l.disagree(&disagreement{view: v, what: what, slot: s.at, shown: got})
	case isClosed && !s.mayBeClosed:
		wrong("shows a slot as closed that nobody has closed")
	}
}

func isEndOfHole(s *slot, job overview.JobJSON) bool {
	return slices.ContainsFunc(job.Holes, func(h overview.HoleJSON) bool { return h.First.Equal(s.at) || h.Last.Equal(s.at) })
}

// compareDuration compares what a view shows as the duration of an attempt that has ended.
func (l *life) compareDuration(v view, token store.Token, got time.Duration, isKnown bool) {
	i, found := slices.BinarySearchFunc(l.calls, token, func(c *call, t store.Token) int { return cmp.Compare(c.Token, t) })
	if !found {
		return
	}

	c := l.calls[i]
	shortest, longest, isRequired := c.allowedDuration()
	switch {
	case !isKnown && isRequired:
		l.disagree(&disagreement{view: v, what: "shows no duration for a run with a result", slot: c.ScheduledAt})
	case isKnown && (got < shortest || got > longest):
		detail := fmt.Sprintf("%s, want %s to %s", got, shortest, longest)
		l.disagree(&disagreement{view: v, what: "shows a wrong duration", slot: c.ScheduledAt, detail: detail})
	}
}

var (
	// timelineResult matches the start of an attempt in a run's timeline, and the duration in the next line.
	timelineResult = regexp.MustCompile(`\(token (\d+)\)</span></li>\s*<li>.*<span>(?:Succeeded|Failed) after (\d[\w.]*)`)
	operatorRun    = regexp.MustCompile(`<span>[^<]*` + operatorName + `[^<]* took [^<]* over`)
)

// compareJobPage compares the job's page with the rules. Rendering it is slow, so that happens only after
// close and at the end of a life.
func (l *life) compareJobPage() {
	if !l.hasHistory() {
		return
	}
	l.sleep(2 * time.Second) // the page reads the store at most once per second

	var shown struct{ Job overview.JobJSON }
	l.must(json.Unmarshal(l.get("format=json&job="+jobName), &shown))
	_, attempts := l.readHistory()
	l.compareReasons(page, shown.Job, attempts)

	body := string(l.get("job=" + jobName))
	if line := operatorRun.FindString(body); line != "" {
		l.disagree(&disagreement{view: page, what: "shows closing as a run", detail: strings.TrimPrefix(line, "<span>")})
	}
	for _, match := range timelineResult.FindAllStringSubmatch(body, -1) {
		token, err := strconv.ParseInt(match[1], 10, 64)
		l.must(err)
		took, err := time.ParseDuration(match[2])
		l.must(err)
		l.compareDuration(page, store.Token(token), took, true)
	}
}
