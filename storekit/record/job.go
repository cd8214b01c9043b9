package record

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// recordMap holds the data of records by key.
type recordMap map[string]jsontext.Value

func index(records []Record) recordMap {
	f := make(recordMap, len(records))
	for _, r := range records {
		if len(r.Data) > 0 {
			f[r.Key] = r.Data
		}
	}
	return f
}

// keys returns the sorted keys that begin with prefix.
func (f recordMap) keys(prefix string) (keys []string) {
	for k := range f {
		if strings.HasPrefix(k, prefix) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}

// groupByJob returns the record and the attempts of each job, by the job's key.
func (f recordMap) groupByJob() map[string]recordMap {
	jobs := map[string]recordMap{}
	for key, data := range f {
		job := jobOf(key)
		if jobs[job] == nil {
			jobs[job] = recordMap{}
		}
		jobs[job][key] = data
	}
	return jobs
}

// jobState is a job's decoded record, with the changes that the current step has made.
type jobState struct {
	rules.Job
	name, key string
	others    unknownFields                    // unknown fields of the job's record
	unknown   map[*rules.Attempt]unknownFields // unknown fields of its attempts
	outcome   outcome
	repeats   uint64 // the number of barrier writes so far
	accepted  bool   // this step responds Won, Renewed or Recorded, or confirms a pause
	read      recordMap
	err       error // the record cannot be decoded; only name and key are set
}

// loadJob decodes the job stored under key. If name is empty, it is taken from the record.
func loadJob(f recordMap, key, name string) *jobState {
	p := &jobState{name: name, key: key, unknown: map[*rules.Attempt]unknownFields{}, read: f}
	if raw, ok := f[key]; ok {
		if err := p.decode(raw); err != nil {
			return &jobState{name: name, key: key, err: damagedError(key, err)}
		}
	}
	return p
}

// modified reports whether the step's decisions changed the job.
func (p *jobState) modified() bool {
	attemptsChanged := len(p.New) > 0 || len(p.Updated) > 0
	return p.Changes.Job || p.Paused || attemptsChanged
}

// needsBarrier reports whether the step accepted a request without changing the job, which
// means that the request repeats an earlier one. The earlier write may be visible but not yet
// durable: InnoDB, for example, releases locks before it flushes its log. The step therefore
// writes the job's record again, and a store that has made this barrier write durable has the
// earlier write too. The record must differ, because a store may skip an identical value.
//
// A refusal needs no barrier. If the write behind a refusal is lost, no caller has seen that the
// write succeeded, and the refusal has started no run.
func (p *jobState) needsBarrier() bool { return p.accepted && !p.modified() }

func damagedError(key string, err error) error {
	if errors.Is(err, store.ErrStoreFormat) {
		return fmt.Errorf("record %s: %w", key, err)
	}
	return fmt.Errorf("%w: record %s is damaged: %w; restore it from a backup", store.ErrNotApplied, key, err)
}

func (p *jobState) decode(raw []byte) error {
	var doc jobDoc
	if err := unmarshal(raw, &doc); err != nil && doc.Format <= Format {
		return err
	}
	if err := checkFormat(doc.Format); err != nil {
		return err
	}

	p.name = cmp.Or(p.name, doc.Job)
	p.outcome = doc.Outcome
	p.repeats = doc.Repeats
	p.others = doc.Others

	switch {
	case doc.Job == "" || doc.Job != p.name || !strings.HasSuffix(p.key, "."+escape(doc.Job)):
		return fmt.Errorf("the record names job %q, which does not match its key", doc.Job)
	case doc.wasOnlyPaused():
		doc.Newest = new(ms)
	case !doc.isValidAfterGrant():
		return errors.New("one of the fields newest, lastToken, historySize, ended and gaps is missing or invalid")
	}

	p.Granted = doc.LastToken > 0
	p.Newest = int64(*doc.Newest)
	p.LastToken = doc.LastToken
	p.Pause = store.Pause{From: int64(doc.PausedFrom), Until: int64(doc.PausedUntil), By: doc.PausedBy, Why: doc.PausedWhy}

	var last [4]int64
	copy(last[:], converted[int64](doc.Gaps))
	if err := p.SetGaps(last, converted[int64](doc.OlderGaps)); err != nil {
		return err
	}

	p.Ended = doc.Ended
	p.HistorySize = doc.HistorySize
	p.Fingerprint = doc.Fingerprint

	for _, run := range doc.Runs {
		a, err := run.attempt()
		if err != nil {
			return err
		}

		n := len(p.Runs)
		isOutOfOrder := n > 0 && p.Runs[n-1].Slot >= a.Slot
		if isOutOfOrder || a.Slot > p.Newest {
			return errors.New("the job's runs are not sorted by slot")
		}
		p.Runs = append(p.Runs, a)
		p.unknown[a] = run.Others
	}
	return nil
}

// wasOnlyPaused reports whether the job was paused but never granted. The pause may have ended.
func (doc *jobDoc) wasOnlyPaused() bool {
	neverGranted := doc.Newest == nil && doc.LastToken == 0 && len(doc.Runs) == 0
	return neverGranted && doc.PausedUntil != 0
}

// isValidAfterGrant reports whether doc has valid values in the fields that a grant sets.
func (doc *jobDoc) isValidAfterGrant() bool {
	hasGrant := doc.Newest != nil && doc.LastToken >= 1
	validHistory := doc.HistorySize >= 1 && doc.Ended >= 0
	validGaps := len(doc.Gaps) <= 4 && len(doc.Gaps)%2 == 0
	return hasGrant && validHistory && validGaps
}

func (p *jobState) encode() []byte {
	doc := jobDoc{
		Format:      Format,
		Job:         p.name,
		LastToken:   p.LastToken,
		Runs:        make([]attemptDoc, len(p.Runs)),
		Others:      p.others,
		Ended:       p.Ended,
		HistorySize: p.HistorySize,
		Fingerprint: p.Fingerprint,
		Repeats:     p.repeats,
		PausedFrom:  ms(p.Pause.From),
		PausedUntil: ms(p.Pause.Until),
		PausedBy:    p.Pause.By,
		PausedWhy:   p.Pause.Why,
	}

	if p.Granted {
		doc.Newest = new(ms(p.Newest))
	}
	if p.outcome.Token == p.LastToken {
		doc.Outcome = p.outcome
	}

	last, older := p.KeptGaps()
	doc.Gaps = converted[ms](last[:min(4, 2*len(p.Gaps))])
	doc.OlderGaps = converted[ms](older)

	for i, a := range p.Runs {
		doc.Runs[i] = docOf(a, p.unknown[a])
	}
	return marshal(&doc)
}

// slotAttempts returns the ended attempts of a slot that were read, oldest first. It includes
// attempts that this step ended and excludes those that this step trims.
func (s *step) slotAttempts(p *jobState, slot int64) (past []*rules.Attempt, err error) {
	dropped := s.trim(p)
	for _, k := range p.read.keys(slotPrefix(p.key, slot)) {
		if slices.Contains(dropped, k) {
			continue
		}
		a, err := p.read.attempt(k)
		if err != nil {
			return nil, err
		}
		past = append(past, a)
	}

	for _, a := range p.endedAttempts() {
		if a.Slot == slot && !slices.Contains(dropped, runKey(p.key, slot, a.Attempt)) {
			past = append(past, a)
		}
	}
	return past, nil
}

// endedAttempts returns the attempts that this step ended, in the order of their tokens.
func (p *jobState) endedAttempts() (over []*rules.Attempt) {
	for _, a := range slices.Concat(p.Updated, p.New) {
		if !a.Unfinished {
			over = append(over, a)
		}
	}
	slices.SortStableFunc(over, func(a, b *rules.Attempt) int { return cmp.Compare(a.Token, b.Token) })
	return over
}
