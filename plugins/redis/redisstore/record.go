package redisstore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// attemptWords are the words of an attempt's line that this version knows; see
// lua/attempt.lua. A later version may append some.
const attemptWords = 8

// byHand follows them if a person asked for the run.
const byHand = "hand"

// parseAttempts reads the lines of a run's attempts.
func parseAttempts(slot int64, lines string) ([]store.Attempt, error) {
	var all []store.Attempt
	for line := range strings.SplitSeq(lines, "\n") {
		words := strings.Split(line, " ")
		if len(words) < attemptWords {
			return nil, fmt.Errorf("the record of slot %d is damaged: an attempt has %d words, at least %d are due", slot, len(words), attemptWords)
		}
		d := decoder{words: words}
		a := store.Attempt{Slot: slot, Attempt: d.count(), Token: store.Token(d.number())}
		if d.execution(&a); d.err != nil {
			return nil, fmt.Errorf("the record of slot %d is damaged: %w", slot, d.err)
		}
		all = append(all, a)
	}
	return all, nil
}

// execution reads an attempt from the time of its grant on.
func (d *decoder) execution(a *store.Attempt) {
	a.StartedAt, a.Instance = d.number(), d.name()
	if err := a.Reason.UnmarshalText([]byte(d.text())); err != nil {
		d.fault("%w", err)
	}
	a.Status, a.HandedOver = d.status()
	a.EndedAt, a.Error = d.number(), d.marked()
	a.ByHand = slices.Contains(d.words, byHand)
}

// jobRecord is a job as its hash has it; see lua/lease_state.lua.
type jobRecord struct {
	rules.Job
	ended    *rules.Attempt // the last one granted, if its run ended
	schedule string         // of the grant of this token
	granted  store.Token
	latest   *rules.Attempt // the last attempt of the newest slot, once find or its caller found it
}

// parseJob reads the fields state, runs, last and pause. Those that are missing are empty.
func parseJob(fields []string) (*jobRecord, error) {
	if len(fields) != 4 {
		return nil, errReply
	}
	j := &jobRecord{}
	if fields[3] != "" {
		d := decoder{words: strings.Split(fields[3], " ")}
		if j.Pause = d.pause(); d.err != nil {
			return nil, d.err
		}
	}
	if fields[0] == "" {
		return j, nil
	}
	d := decoder{words: strings.Split(fields[0], " ")}
	j.Granted, j.Newest, j.LastToken, j.HistorySize, j.Fingerprint = true, d.number(), store.Token(d.number()), d.count(), d.marked()
	if d.more() { // not if instances of the first release alone granted
		j.granted = store.Token(d.number())
		last := [4]int64{d.number(), d.number(), d.number(), d.number()}
		j.schedule = d.marked()
		var older []int64
		if d.more() { // not if a version that knows two gaps granted first
			older = d.numbers()
		}
		if err := j.SetGaps(last, older); err != nil {
			d.fault("%w", err)
		}
	}
	if d.err != nil {
		return nil, d.err
	}
	var err error
	if fields[2] != "" {
		if j.ended, err = j.parseRun(fields[2]); err != nil {
			return nil, err
		}
	}
	for text := range strings.SplitSeq(fields[1], "\n\n") {
		if text == "" {
			break // after the last one
		}
		a, err := j.parseRun(text)
		if err != nil {
			return nil, err
		}
		a.Unfinished = true
		j.Runs = append(j.Runs, a)
	}
	slices.SortFunc(j.Runs, func(a, b *rules.Attempt) int { return cmp.Compare(a.Slot, b.Slot) })
	return j, nil
}

// parseRun reads the last attempt of a run; see lua/lease.lua.
func (j *jobRecord) parseRun(text string) (*rules.Attempt, error) {
	line, _, _ := strings.Cut(text, "\n")
	d := decoder{words: strings.Split(line, " ")}
	var a store.Attempt
	a.Slot = d.number()
	end, lease, _ := d.number(), d.number(), d.text()
	a.Token = store.Token(d.number())
	overlap := store.OverlapAllow
	if d.text() == "1" {
		overlap = store.OverlapSkip
	}
	most, counted, _ := d.count(), d.count(), d.text()
	a.Attempt = d.count()
	d.execution(&a)
	if d.err != nil {
		return nil, d.err
	}
	if most < 1 || lease < 1 {
		return nil, errors.New("a run without attempts or lease")
	}
	of := j.planned(a)
	of.LeaseEnd, of.Lease, of.Overlap, of.Max, of.Counted = end, lease, overlap, most, counted
	return of, nil
}

// planned adds the schedule to an attempt, if it is known.
func (j *jobRecord) planned(a store.Attempt) *rules.Attempt {
	of := &rules.Attempt{Entry: a}
	if a.Token == j.granted {
		of.Schedule = j.schedule
	}
	return of
}

// find looks for the last attempt of the newest slot.
func (j *jobRecord) find(now int64) {
	j.CutLeases(now)
	slot := j.Latest(now)
	if j.latest = j.Run(slot); j.latest == nil && j.ended != nil && j.ended.Slot == slot {
		j.latest = j.ended
	}
}
