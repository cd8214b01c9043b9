package redisstore

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// decoder reads the words of a script's reply from left to right. It keeps the first error in err,
// so callers need to check only once, at the end.
type decoder struct {
	words []string
	err   error
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf(format, args...)
	}
}

func (d *decoder) more() bool { return d.err == nil && len(d.words) > 0 }

func (d *decoder) text() string {
	if len(d.words) == 0 {
		d.fail("the record is truncated")
		return ""
	}
	w := d.words[0]
	d.words = d.words[1:]
	return w
}

func (d *decoder) number() int64 { return d.parseNumber(d.text()) }

func (d *decoder) parseNumber(w string) int64 {
	n, err := strconv.ParseInt(w, 10, 64)
	if err != nil {
		d.fail("%.40q is not an integer", w)
	}
	return n
}

func (d *decoder) count() int { return int(d.number()) }

func (d *decoder) span() time.Duration { return rules.Span(d.number()) }

// numbers reads a word that consists of "=" and a comma-separated list of integers.
func (d *decoder) numbers() (all []int64) {
	word := d.marked()
	if word == "" {
		return nil
	}

	each := decoder{words: strings.Split(word, ",")}
	for each.more() {
		all = append(all, each.number())
	}
	if each.err != nil {
		d.fail("%w", each.err)
	}
	return all
}

// name reads and unescapes a word.
func (d *decoder) name() string {
	s, err := unescape(d.text())
	if err != nil {
		d.fail("%w", err)
	}
	return s
}

// marked reads an escaped string with the prefix "=". The prefix keeps the word from being empty
// when the string is.
func (d *decoder) marked() string {
	s, ok := strings.CutPrefix(d.name(), "=")
	if !ok {
		d.fail("a text field lacks the prefix \"=\"")
	}
	return s
}

// status reads a status and reports whether the attempt was released to another instance.
func (d *decoder) status() (store.Status, bool) {
	w := d.text()
	if w == store.OutcomeReleased.String() {
		return store.StatusInterrupted, true
	}

	var s store.Status
	if err := s.UnmarshalText([]byte(w)); err != nil {
		d.fail("%w", err)
	}
	return s, false
}

// parseClaimAnswer decodes the reply of a claim script.
func parseClaimAnswer(q *store.ClaimRequest, s *script, words []string) (store.ClaimAnswer, error) {
	d := decoder{words: words}
	verdict := d.text()
	switch verdict {
	case "invalid":
		what := d.text()
		whose := d.name()
		return store.ClaimAnswer{}, reusedClaimIDError(q, what, whose)
	case "drift":
		seconds := d.text()
		ids := d.text()
		key := d.text()
		wantSeconds := d.text()
		wantIDs := d.text()
		return store.ClaimAnswer{}, streamSettingsError(seconds, ids, key, wantSeconds, wantIDs)
	case "growing":
		seconds := d.text()
		ids := d.text()
		wait := d.span()
		return store.ClaimAnswer{}, streamGrowingError(seconds, ids, wait)
	}

	var a store.ClaimAnswer
	if verdict == "paused" {
		a.Verdict = store.VerdictOverlap
		a.Paused = true
	} else if err := a.Verdict.UnmarshalText([]byte(verdict)); err != nil {
		return store.ClaimAnswer{}, unexpectedReply(s, words)
	}

	a.Now = d.number()
	d.number() // skip the previous history size
	a.Fingerprint = d.marked()

	switch a.Verdict {
	case store.VerdictWon:
		a.Attempt = d.count()
		a.Token = store.Token(d.number())
		if s.name == "lease_claim" {
			a.Left = d.span()
		}
	case store.VerdictRunning:
		a.Attempt = d.count()
		a.Holder = d.name()
		a.Left = d.span()
	case store.VerdictOverlap:
		if a.Paused {
			pause := store.Pause{By: d.name(), Why: d.marked()}
			a.Slot = q.Slot
			a.Holder = pause.String()
		} else {
			a.Slot = d.number()
			a.Holder = d.name()
		}
		a.Left = d.span()
	case store.VerdictFinished:
		if len(d.words) > 0 && d.words[0] != "" {
			a.Status, _ = d.status()
		}
	case store.VerdictSuperseded:
		a.Slot = d.number()
	case store.VerdictExhausted:
		a.Attempt = d.count()
	case store.VerdictLate, store.VerdictEarly:
		a.By = d.span()
	}

	if d.err != nil {
		return store.ClaimAnswer{}, unexpectedReply(s, words)
	}
	return a, nil
}

// reusedClaimIDError reports that the claim ID was already used for another job, slot or instance.
func reusedClaimIDError(q *store.ClaimRequest, what, whose string) error {
	if what != "slot" {
		whose = strconv.Quote(whose)
	}
	return rules.UsedID(q.ID, "for "+what+" "+whose)
}

// streamGrowingError reports that a stream can adopt this instance's larger IDMP settings only after wait.
func streamGrowingError(seconds, ids string, wait time.Duration) error {
	roundedUp := (wait + time.Second - 1).Truncate(time.Second)
	return fmt.Errorf("%w: redis: the job's stream has IDMP-DURATION %s and IDMP-MAXSIZE %s, "+
		"and remembers less than the options duration and maxSize require. Raising them now could run a slot twice. "+
		"The job resumes by itself in %s, when its last grant is older than duration",
		store.ErrNotApplied, seconds, ids, store.FormatDuration(roundedUp))
}

// streamSettingsError reports that one of a stream's IDMP settings is larger than this instance's.
func streamSettingsError(seconds, ids, key, wantSeconds, wantIDs string) error {
	return fmt.Errorf("%w: redis: the job's stream has IDMP-DURATION %s and IDMP-MAXSIZE %s, "+
		"and the option duration or maxSize is smaller. Raise the option, because changing the stream clears its deduplication state. "+
		"Or, once no instance has the larger value and no late claim can arrive, select the store's database in redis-cli "+
		"and run:\n\tXCFGSET '%s' IDMP-DURATION %s IDMP-MAXSIZE %s",
		store.ErrNotApplied, seconds, ids, key, wantSeconds, wantIDs)
}

// parseBoolAnswer decodes a reply of two words: one of the two given verdicts, and the store's
// time.
func parseBoolAnswer(s *script, words []string, affirmative, negative string) (bool, int64, error) {
	d := decoder{words: words}
	verdict := d.text()
	now := d.number()

	isKnown := verdict == affirmative || verdict == negative
	if d.err != nil || !isKnown {
		return false, 0, unexpectedReply(s, words)
	}
	return verdict == affirmative, now, nil
}
