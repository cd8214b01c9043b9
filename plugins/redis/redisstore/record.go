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

// attemptWords is the number of words in an attempt's line that this version knows; see
// lua/attempt.lua. Later versions may append more.
const attemptWords = 8

// manualMarker is the word that is appended to an attempt's line if the run was triggered manually.
const manualMarker = "hand"

// expiryPrefix starts the word that is appended to an attempt's line if the attempt ended after its
// lease had expired. The time of the expiry follows.
const expiryPrefix = "expired:"

// parseAttempts parses a run's attempts, one per line.
func parseAttempts(slot int64, lines string) ([]store.Attempt, error) {
	var all []store.Attempt
	for line := range strings.SplitSeq(lines, "\n") {
		words := strings.Split(line, " ")
		if len(words) < attemptWords {
			return nil, fmt.Errorf("the record of slot %d is damaged: an attempt has %d words, want at least %d",
				slot, len(words), attemptWords)
		}

		d := decoder{words: words}
		a := store.Attempt{Slot: slot, Attempt: d.count(), Token: store.Token(d.number())}
		d.execution(&a)
		if d.err != nil {
			return nil, fmt.Errorf("the record of slot %d is damaged: %w", slot, d.err)
		}
		all = append(all, a)
	}
	return all, nil
}

// execution decodes into a the fields of a stored attempt that start with its start time.
func (d *decoder) execution(a *store.Attempt) {
	a.StartedAt = d.number()
	a.Instance = d.name()
	if err := a.Reason.UnmarshalText([]byte(d.text())); err != nil {
		d.fail("%w", err)
	}
	a.Status, a.HandedOver = d.status()
	a.EndedAt = d.number()
	a.Error = d.marked()
	a.ByHand = slices.Contains(d.words, manualMarker)

	for d.more() {
		if expiry, ok := strings.CutPrefix(d.text(), expiryPrefix); ok {
			a.ExpiredAt = d.parseNumber(expiry)
		}
	}
}

// jobRecord is the decoded hash of a job; see doc.go.
type jobRecord struct {
	rules.Job
	ended         *rules.Attempt // the most recently granted attempt, if its run has ended
	schedule      string         // the schedule stored by the grant with token scheduleToken
	scheduleToken store.Token
	latest        *rules.Attempt // the last attempt of the newest slot; set by findLatest or its caller
}

// parseJob parses the hash fields state, runs, last and pause, in that order. A missing field is an
// empty string.
func parseJob(fields []string) (*jobRecord, error) {
	if len(fields) != 4 {
		return nil, errReply
	}
	state := fields[0]
	runs := fields[1]
	last := fields[2]
	pause := fields[3]

	j := &jobRecord{}
	if pause != "" {
		d := decoder{words: strings.Split(pause, " ")}
		j.Pause = d.pause()
		if d.err != nil {
			return nil, d.err
		}
	}

	if state == "" {
		return j, nil
	}

	d := decoder{words: strings.Split(state, " ")}
	j.Granted = true
	j.Newest = d.number()
	j.LastToken = store.Token(d.number())
	j.HistorySize = d.count()
	j.Fingerprint = d.marked()
	if d.more() { // absent in the oldest stored jobs
		j.scheduleToken = store.Token(d.number())
		lastGaps := [4]int64{d.number(), d.number(), d.number(), d.number()}
		j.schedule = d.marked()
		var olderGaps []int64
		if d.more() { // absent if written by a version that stores only two gaps
			olderGaps = d.numbers()
		}
		if err := j.SetGaps(lastGaps, olderGaps); err != nil {
			d.fail("%w", err)
		}
	}
	if d.err != nil {
		return nil, d.err
	}

	if last != "" {
		ended, err := j.parseRun(last)
		if err != nil {
			return nil, err
		}
		j.ended = ended
	}

	for text := range strings.SplitSeq(runs, "\n\n") {
		if text == "" {
			break // every run ends with the separator, so the last element is empty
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
	end := d.number()
	lease := d.number()
	d.text() // skip the flag "open"
	a.Token = store.Token(d.number())
	overlap := store.OverlapAllow
	if d.text() == "1" {
		overlap = store.OverlapSkip
	}
	maxAttempts := d.count()
	counted := d.count()
	d.text() // skip the claim ID
	a.Attempt = d.count()
	d.execution(&a)

	if d.err != nil {
		return nil, d.err
	}
	if maxAttempts < 1 || lease < 1 {
		return nil, errors.New("a stored run has no positive attempt limit or lease length")
	}

	run := j.withSchedule(a)
	run.LeaseEnd = end
	run.Lease = lease
	run.Overlap = overlap
	run.Max = maxAttempts
	run.Counted = counted
	return run, nil
}

// withSchedule converts a to a [rules.Attempt] and sets its schedule if that is known. The end of
// the lease is known only if the lease expired.
func (j *jobRecord) withSchedule(a store.Attempt) *rules.Attempt {
	attempt := &rules.Attempt{Entry: a, LeaseEnd: a.ExpiredAt}
	if a.Token == j.scheduleToken {
		attempt.Schedule = j.schedule
	}
	return attempt
}

// findLatest clamps the leases and sets j.latest if the hash contains the last attempt of the
// newest slot.
func (j *jobRecord) findLatest(now int64) {
	j.CutLeases(now)
	slot := j.Latest(now)
	j.latest = j.Run(slot)
	if j.latest == nil && j.ended != nil && j.ended.Slot == slot {
		j.latest = j.ended
	}
}
