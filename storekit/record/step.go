package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// step is one atomic step: the requests of a batch, judged in order on what was read.
type step struct {
	space space
	now   int64
	asked []Range
	read  found
	jobs  map[string]found         // the same, by the key of the job
	pages map[string]*page         // by key
	won   map[store.ClaimID]string // the job that each was granted for last in this step
	want  []Range                  // it lacks these: nothing is written, and the step is done again with them
	final bool                     // it makes do with what was read
}

func newStep(in space, now int64, asked []Range, read found) *step {
	s := &step{space: in, now: now, asked: asked, read: read, jobs: map[string]found{}, pages: map[string]*page{}, won: map[store.ClaimID]string{}}
	for k, data := range read {
		job := jobOf(k)
		if s.jobs[job] == nil {
			s.jobs[job] = found{}
		}
		s.jobs[job][k] = data
	}
	return s
}

// step has the store do one step. It is done again if it read too little, or if the store
// undid it. Only an error that comes when there is something to write leaves open what
// became of it. With a patience above 0 the error is ErrHeld if it takes longer until the
// locks are had.
func (b *backend) step(ctx context.Context, patience time.Duration, lock []string, reads []Range, judge func(*step)) error {
	began := time.Now()
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		var s *step
		writing := false
		waiting, stop := context.WithCancelCause(ctx)
		bound := time.AfterFunc(cmp.Or(patience, math.MaxInt64), func() { stop(ErrHeld) })
		err := b.store.Step(waiting, lock, reads, func(records []Record, now int64) ([]Record, error) {
			if !bound.Stop() && s == nil {
				return nil, ErrHeld
			}
			s = newStep(b.space, now, reads, index(records))
			judge(s)
			write := append(s.write(), s.barriers()...)
			if len(s.want) > 0 {
				return nil, errMore
			}
			writing = len(write) > 0
			return write, nil
		})
		if bound.Stop(); s == nil && context.Cause(waiting) == ErrHeld {
			err = ErrHeld
		}
		stop(nil)
		again := errors.Is(err, ErrAgain) || errors.Is(err, ErrHeld) && (patience == 0 || time.Since(began) < patience)
		switch {
		case s != nil && len(s.want) > 0: // whatever the store makes of errMore
			reads = append(slices.Clone(reads), s.want...)
			continue
		case err == nil && s == nil:
			return errors.New("record: a step ended without a decision: Step must call decide")
		case err == nil:
			return nil
		case again && ctx.Err() == nil:
			select {
			case <-time.After(pause/2 + rand.N(pause)):
				continue
			case <-ctx.Done():
			}
			return notApplied(err)
		case writing && !errors.Is(err, ErrAgain) && !errors.Is(err, ErrHeld):
			return err // unknown, if it has no class
		}
		return notApplied(err)
	}
}

var errMore = errors.New("record: the step needs to read more")

func notApplied(err error) error {
	if err == nil || errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrInvalid) {
		return err
	}
	return fmt.Errorf("%w: %w", store.ErrNotApplied, err)
}

// has reports whether a range was read. If not, it is the next time.
func (s *step) has(r Range) bool {
	if s.final || slices.Contains(s.asked, r) {
		return true
	}
	s.want = append(s.want, r)
	return false
}

func (s *step) page(job string) *page {
	key := s.space.job(job)
	if s.pages[key] == nil {
		s.pages[key] = load(s.jobs[key], key, job)
	}
	return s.pages[key]
}

// changed returns the jobs that the decisions change: a refusal changes none.
func (s *step) changed() (pages []*page) {
	for _, key := range slices.Sorted(maps.Keys(s.pages)) {
		if p := s.pages[key]; p.modified() {
			pages = append(pages, p)
		}
	}
	return pages
}

// write returns the records that the decisions ask for. Those that decide come last.
func (s *step) write() (write []Record) {
	var heads []Record
	others := make(found, 3*len(s.pages))
	for _, p := range s.changed() {
		for _, a := range p.over() {
			doc := docOf(a, p.unknown[a])
			doc.Format, doc.Job = Format, p.name
			others[runKey(p.key, a.Slot, a.Attempt)] = marshal(&doc)
			others[s.space.claim(a.Claim)] = nil
			if a.Slot == p.Newest && !s.final { // all versions make the same of a cell
				p.outcome = outcome{a.Token, a.Status}
			}
		}
		for _, k := range s.trim(p) {
			others[k] = nil
		}
		heads = append(heads, Record{p.key, p.encode()})
	}
	for _, id := range s.granted() { // also one that another job gave back just before
		others[id.Key] = id.Data
	}
	write = make([]Record, 0, len(others)+len(heads))
	for _, k := range others.keys("") {
		write = append(write, Record{k, others[k]})
	}
	return append(write, heads...)
}

// barriers returns the records of the jobs that need a barrier write; see [page.needsBarrier].
func (s *step) barriers() (write []Record) {
	for _, key := range slices.Sorted(maps.Keys(s.pages)) {
		if p := s.pages[key]; p.needsBarrier() {
			p.repeats++
			write = append(write, Record{key, p.encode()})
		}
	}
	return write
}

// granted are the records of claim ids that a step granted: other jobs must know them from
// then on.
func (s *step) granted() (ids []Record) {
	for _, p := range s.pages {
		for _, a := range p.New {
			if a.Unfinished {
				ids = append(ids, Record{s.space.claim(a.Claim), marshal(&claimDoc{Format, p.name})})
			}
		}
	}
	return ids
}

// put writes records, whatever is there.
func (b *backend) put(ctx context.Context, lock string, records ...Record) error {
	return b.store.Step(ctx, []string{lock}, nil, func([]Record, int64) ([]Record, error) { return records, nil })
}
