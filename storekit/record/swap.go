package record

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	cellsAtOnce  = 256 // jobs of a batch whose requests are judged at once; they mostly wait for the store
	writesAtOnce = 32  // of one job
)

// asking are the requests of one verb for one job.
type asking struct {
	space    space
	key, job string
	keys     []string // the job's, and those of the claim ids
	runs     []Range  // that ended
	question func() *question
	judge    func(s *step)
	known    *seen // read for the whole batch
}

// compareAndSet judges the requests of each job in a step of its own, for a few jobs at once.
func compareAndSet[Q, A any](ctx context.Context, c *cells, in space, qs []Q, v verb[Q, A]) (results []store.Result[A]) {
	var do func(own []Q, known *seen) []store.Result[A]
	do = func(own []Q, known *seen) []store.Result[A] {
		answers := make([]store.Result[A], len(own))
		job := v.job(&own[0])
		a := asking{space: in, key: in.job(job), job: job, keys: v.keys(in, own), known: known}
		a.question = func() *question { return &question{Verb: v.name, Requests: plain(own)} }
		a.judge = func(s *step) { v.all(s, own, answers) }
		for i := 0; v.slot != nil && i < len(own); i++ {
			a.runs = append(a.runs, lastUnder(slotPrefix(a.key, v.slot(&own[i])), 1))
		}
		err := c.do(ctx, a)
		if errors.Is(err, errNoRoom) { // Nothing was written, and a smaller write may fit.
			if half := len(own) / 2; half > 0 {
				return append(do(own[:half], nil), do(own[half:], nil)...)
			}
			if q := own[0]; v.shorten != nil && v.shorten(&q) {
				return do([]Q{q}, nil)
			}
		}
		return settled(answers, err)
	}
	if len(qs) == 1 || v.sharesID(qs) { // the second with an id must read what the first wrote
		for i := range qs {
			results = append(results, do(qs[i:i+1], nil)...)
		}
		return results
	}
	known, _ := c.see(ctx, v.keys(in, qs)) // one call costs less than one for each job; if it fails, each finds out for itself
	return sideBySide(qs, cellsAtOnce, v.job, func(own []Q) []store.Result[A] { return do(own, known) })
}

// sharesID reports whether one claim id comes for two jobs.
func (v verb[Q, A]) sharesID(qs []Q) bool {
	jobs := map[store.ClaimID]string{}
	for i := 0; v.id != nil && i < len(qs); i++ {
		id, job := v.id(&qs[i]), v.job(&qs[i])
		if other, there := jobs[id]; there && other != job {
			return true
		}
		jobs[id] = job
	}
	return false
}

// do has a step done. It is tried until nobody else writes meanwhile.
func (c *cells) do(ctx context.Context, a asking) error {
	err := c.try(ctx, a)
	if !errors.Is(err, ErrChanged) {
		return err
	}
	a.known = nil
	turn := c.turns[crc32.ChecksumIEEE([]byte(a.key))%uint32(len(c.turns))]
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	for pause := time.Millisecond; errors.Is(err, ErrChanged); pause = min(2*pause, 20*time.Millisecond) {
		if ctx.Err() != nil {
			return notApplied(fmt.Errorf("others write the job all the time: %w", ctx.Err()))
		}
		if err = c.try(ctx, a); errors.Is(err, ErrChanged) {
			time.Sleep(rand.N(pause))
		}
	}
	return err
}

// try reads the job and evaluates the requests. If they change the job or need a barrier write,
// it writes them and evaluates them again at the time of the write. A barrier write always
// differs from the previous cell, because Writes grows. The error is ErrChanged on a conflict.
func (c *cells) try(ctx context.Context, a asking) error {
	l, err := c.look(ctx, a)
	if err != nil {
		return notApplied(err)
	}
	p := l.page(a.job)
	if !p.modified() && !p.needsBarrier() {
		return notApplied(c.unchanged(ctx, l.head))
	}
	limit := c.sizeLimit()
	if err := checkGrowth(p, limit); err != nil {
		return err
	}

	next := &cellDoc{Format: cellFormat, Job: l.cell.Job, Aside: l.cell.Aside, Outside: l.cell.Outside, First: l.cell.First}
	next.Writes = append(l.cell.Writes, stamp{l.head.Rev, ms(l.head.Time)})
	next.Writes = next.Writes[max(0, len(next.Writes)-writesKept):]
	next.Ask = a.question()
	data, err := c.encodeWithin(ctx, a, l, next, limit)
	if err != nil {
		return err
	}
	rev, err := c.Set(ctx, Record{a.key, data}, l.head.Rev)
	if err != nil {
		return err
	}

	// From here on it is written, whatever the class of an error.
	ids := l.granted()
	var at int64
	err = each(1+len(ids), writesAtOnce, func(i int) (err error) {
		if i < len(ids) {
			_, err = c.Set(ctx, ids[i], AnyRev)
		} else {
			at, err = c.written(ctx, a.key, rev)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%w: it was written, but not when: %v", store.ErrUnknown, err)
	}
	s := next.step(a.key, at)
	a.judge(s)
	for _, r := range s.granted() { // a lease in the way may have ended before the write
		if !slices.ContainsFunc(ids, func(id Record) bool { return id.Key == r.Key }) {
			if _, err := c.Set(ctx, r, AnyRev); err != nil {
				return fmt.Errorf("%w: it was written, but not its claim id: %v", store.ErrUnknown, err)
			}
		}
	}
	return nil
}

// looked is what was read of a job, and judged at the time of the reading.
type looked struct {
	*step
	head Cell
	cell *cellDoc
}

func (c *cells) look(ctx context.Context, a asking) (l *looked, err error) {
	if a.known == nil {
		if a.known, err = c.see(ctx, a.keys); err != nil {
			return nil, err
		}
	}
	l = &looked{head: a.known.cells[a.key]}
	l.head.Key = a.key // also if there is none
	if l.cell, err = l.head.open(); err != nil {
		return nil, err
	}
	now, err := c.after(ctx, l.head, a.known.now)
	if err != nil {
		return nil, err
	}
	others := found{}
	for _, key := range a.keys {
		if id := a.known.cells[key]; key != a.key && len(id.Data) > 0 {
			if held, err := c.held(ctx, a, id); err != nil {
				return nil, err
			} else if held {
				others[key] = id.Data
			}
		}
	}
	var asked []Range
	if !l.cell.Outside {
		asked = append(asked, under(runPrefix(a.key), allRuns)) // all are here
	}
	for more := a.runs; l.step == nil || len(more) > 0; more = l.want {
		for _, r := range more {
			if err := c.fetch(ctx, a, l.cell, r, others); err != nil {
				return nil, err
			}
		}
		asked = append(asked, more...)
		l.step = newStep(a.space, now, asked, l.cell.found(a.key, others))
		a.judge(l.step)
		if p := l.page(a.job); l.oldest(a.key) == 0 && len(p.New) > 0 && p.Ended+len(p.Runs)-len(p.New) > p.HistorySize {
			// A lease may end before the write, and its run then goes to the history.
			l.want = append(l.want, under(runPrefix(a.key), 2*len(p.Runs)+trimFirst))
			continue
		}
		for _, p := range l.changed() {
			l.trim(p) // or it wants to read more
		}
	}
	return l, nil
}
