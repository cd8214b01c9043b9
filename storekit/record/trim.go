package record

import (
	"cmp"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

const (
	trimFirst = 4                      // records of the oldest runs that a finish reads, to drop one
	trimMost  = 200                    // runs that one step drops; the next one goes on
	allRuns   = 100 * store.MaxHistory // more records than a history has
)

// pastRun is a run in the history: the keys of its attempts.
type pastRun struct {
	slot  string
	keys  []string
	read  int         // of the keys; this step itself adds others
	token store.Token // of the last attempt, if runs are dropped by it
}

// pastRuns returns the runs that were read, with those that this step has ended, in the
// order in which they are dropped. Earlier attempts of runs that go on are not among them,
// but count as read.
func (s *step) pastRuns(p *page) (runs []pastRun) {
	prefix, tokens := runPrefix(p.key), map[string]store.Token{}
	for _, a := range p.over() {
		tokens[runKey(p.key, a.Slot, a.Attempt)] = a.Token
	}
	keys := p.read.keys(prefix)
	for k := range tokens {
		if _, read := p.read[k]; !read {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	for _, k := range keys {
		if slot := slotOf(k, prefix); len(runs) == 0 || runs[len(runs)-1].slot != slot {
			runs = append(runs, pastRun{slot: slot})
		}
		r := &runs[len(runs)-1]
		r.keys = append(r.keys, k)
		data, read := p.read[k]
		if read {
			r.read++
		}
		if p.ByToken {
			r.token = cmp.Or(tokens[k], tokenIn(data))
		}
	}
	slices.SortStableFunc(runs, func(x, y pastRun) int { return cmp.Compare(x.token, y.token) })
	return runs
}

// tokenIn returns the token in the record of an attempt, or of what a cell keeps of one.
func tokenIn(data []byte) (t store.Token) {
	var doc struct {
		Token store.Token `json:"token"`
	}
	if unmarshal(data, &doc) == nil {
		return doc.Token
	}
	_ = unmarshal(data, &t) // damaged: the first to go
	return t
}

// oldest is how many of the first records of a job's runs were asked for.
func (s *step) oldest(key string) (limit int) {
	all := under(runPrefix(key), 0)
	for _, r := range s.asked {
		if r.From == all.From && r.To == all.To {
			limit = max(limit, r.Limit)
		}
	}
	return limit
}

// trim returns the keys of the runs that are to be dropped: the oldest ones, or those with
// the lowest tokens, for which all must be read.
func (s *step) trim(p *page) (drop []string) {
	if rest := p.Trim - trimMost; rest > 0 {
		p.Trim, p.Ended = trimMost, p.Ended+rest
	}
	if p.Trim == 0 {
		return nil
	}
	limit := s.oldest(p.key)
	more := 2*(limit+p.Trim) + trimFirst
	if p.ByToken {
		more = allRuns
	}
	if !p.ByToken || s.final || limit == allRuns {
		all := len(p.read.keys(runPrefix(p.key))) < limit
		runs, read := 0, 0
		for _, r := range s.pastRuns(p) {
			if runs == p.Trim {
				return drop
			}
			if read += r.read; !all && read >= limit {
				break // it may have more attempts, and others may come before the next one
			}
			if !slices.ContainsFunc(p.Runs, func(a *rules.Attempt) bool { return slotKey(a.Slot) == r.slot }) {
				runs, drop = runs+1, append(drop, r.keys...)
			}
		}
		if all || runs == p.Trim {
			return drop
		}
		if s.final {
			p.Trim, p.Ended = runs, p.Ended+p.Trim-runs // the next one goes on
			return drop
		}
	}
	s.want = append(s.want, under(runPrefix(p.key), more))
	return nil
}
