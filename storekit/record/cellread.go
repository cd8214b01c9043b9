package record

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/anarchon-go/anarchon/core/rules"
)

// after returns the store's clock as it was when a record had been read. It may have been
// read before it, and the record written between; or it went back.
func (c *cells) after(ctx context.Context, read Cell, now int64) (int64, error) {
	if read.Time <= now {
		return now, nil
	}
	return c.Now(ctx)
}

// existing returns those of many single keys that have a record, and the clock: a list of all
// costs less than a question for each.
func (c *cells) existing(ctx context.Context, all Range, some []Range) (there []Range, now int64, err error) {
	if now, err = c.Now(ctx); err != nil {
		return nil, 0, err
	}
	keys, err := c.keysIn(ctx, all)
	return slices.DeleteFunc(some, func(r Range) bool {
		_, there := slices.BinarySearch(keys, r.From)
		return !there
	}), now, err
}

// written returns the time of a write. Others may have written since.
func (c *cells) written(ctx context.Context, key string, rev uint64) (int64, error) {
	is, err := c.cell(ctx, key)
	if err != nil || is.Rev == rev {
		return is.Time, err
	}
	var d cellDoc
	if err := unmarshal(is.Data, &d); err != nil {
		return 0, err
	}
	for _, w := range d.Writes {
		if w.Rev == rev {
			return int64(w.At), nil
		}
	}
	return 0, errors.New("others wrote so often that its time is lost")
}

// putAside writes to their own keys what a job's cell kept for them. Others may do the same
// at the same time.
func (c *cells) putAside(ctx context.Context, job string, aside found) error {
	keys := aside.keys("")
	return each(len(keys), writesAtOnce, func(i int) error {
		r, rev := Record{keys[i], aside[keys[i]]}, AnyRev
		if bytes.Equal(r.Data, null) {
			r.Data = nil
		}
		if isClaim(r.Key) {
			id, err := c.cell(ctx, r.Key)
			if of, _ := claimedFor(id.Record); err != nil || spaceIn(job).job(of) != job {
				return err // or it is gone, or stands for another job by now
			}
			rev = id.Rev
		}
		if _, err := c.Set(ctx, r, rev); !errors.Is(err, ErrChanged) {
			return err
		}
		return nil
	})
}

// held reports whether the record of a claim id names another job, which still holds it: such
// a record may be left behind.
func (c *cells) held(ctx context.Context, a asking, id Cell) (bool, error) {
	job, err := claimedFor(id.Record)
	if err != nil || job == a.job {
		return false, err
	}
	other, err := c.cell(ctx, a.space.job(job))
	if err != nil {
		return false, err
	}
	d, err := other.open()
	if err != nil {
		return false, nil // a damaged record costs its own job only
	}
	p := load(d.found(other.Key, nil), other.Key, job)
	return slices.ContainsFunc(p.Runs, func(r *rules.Attempt) bool { return a.space.claim(r.Claim) == id.Key }), nil
}

// placeholder stands for a record of which only the key was read.
const placeholder = "0"

// fetch reads runs that ended, unless the cell has them or there can be none. Of the oldest
// ones only the keys are asked for.
func (c *cells) fetch(ctx context.Context, a asking, d *cellDoc, r Range, into found) error {
	if !d.Outside {
		return nil
	}
	prefix, p := runPrefix(a.key), load(d.found(a.key, into), a.key, a.job)
	slot := slotOf(r.From, prefix)
	// The cell has the last attempt of an unfinished run, but its earlier attempts may be outside.
	read := p.read.keys(r.From)
	hasLast := len(read) > 0 && string(p.read[read[len(read)-1]]) != placeholder ||
		slices.ContainsFunc(p.Runs, func(a *rules.Attempt) bool { return slotKey(a.Slot) == slot })
	if r.From != prefix && (!p.Granted || slot > slotKey(p.Newest) || r.Last && hasLast) {
		return nil
	}
	keys, known := d.first(prefix, r.Limit)
	if r.From != prefix || !known {
		var err error
		if keys, err = c.Keys(ctx, r.From); err != nil {
			return err
		}
		keys = slices.DeleteFunc(keys, func(k string) bool { _, aside := d.Aside[k]; return aside })
		slices.Sort(keys)
		if r.From == prefix {
			d.count(p, keys)
			d.learn(prefix, keys)
		}
	}
	if r.From == prefix && r.Limit < allRuns { // by their slots
		for _, k := range keys[:min(r.Limit, len(keys))] {
			if into[k] == nil { // Keep a record that another range has read.
				into[k] = jsontext.Value(placeholder)
			}
		}
		return nil
	}
	if r.Last {
		keys = keys[max(0, len(keys)-1):]
	}
	found, err := c.Get(ctx, keys)
	for _, cell := range found {
		if len(cell.Data) > 0 {
			into[cell.Key] = intact(cell.Data)
		}
	}
	return err
}

// intact returns JSON, which alone can go into a question: of what a stranger damaged, something
// that is no record either.
func intact(data []byte) jsontext.Value {
	if jsontext.Value(data).IsValid(dialect) {
		return data
	}
	return jsontext.Value(`"damaged"`)
}

// count counts the runs that ended, now that all keys outside the cell are known. A process
// that was frozen while it wrote some there may have brought back one that had been dropped
// meanwhile; it is dropped again if it counts.
func (d *cellDoc) count(p *page, outside []string) {
	slots := map[string]bool{}
	for _, k := range slices.Concat(outside, d.kept(runPrefix(p.key))) {
		slots[slotOf(k, runPrefix(p.key))] = true
	}
	for _, a := range p.Runs {
		delete(slots, slotKey(a.Slot))
	}
	if n := len(slots); p.Granted && n != p.Ended {
		p.Ended = n
		d.Job = p.encode()
	}
}

// evidence is what a step read and what is not in the next cell: runs that ended, and claim
// ids of other jobs. Of most runs a token is enough. There are no more than oldest, or it has
// the first of them.
func (l *looked) evidence(a asking, next *cellDoc) (read found, oldest int) {
	read, oldest = found{}, l.oldest(a.key)
	for _, k := range l.read.keys("claim.") {
		read[k] = l.read[k]
	}
	p := l.page(a.job)
	var keys []string
	for _, r := range l.pastRuns(p) {
		keys = append(keys, r.keys...)
	}
	if few := 2*(p.Trim+len(p.Runs)) + trimFirst; l.cell.Outside && oldest > few && len(keys) > few {
		keys, oldest = keys[:few], few
	}
	for _, k := range keys {
		data, there := l.read[k]
		if _, aside := next.Aside[k]; !there || aside {
			continue
		}
		read[k] = marshal(tokenIn(data))
		if slices.ContainsFunc(l.asked, func(r Range) bool { return r.From != runPrefix(a.key) && strings.HasPrefix(k, r.From) }) {
			read[k] = data
		}
	}
	return read, oldest
}
