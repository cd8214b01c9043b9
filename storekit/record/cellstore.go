package record

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// readAgain is how often a history is read that others change meanwhile.
const readAgain = 100

// Read reads records as if each lay under its own key, for recalls. The runs of a job are
// read together with its record.
func (c *cells) Read(ctx context.Context, ranges []Range) (found []Record, now int64, err error) {
	for range readAgain {
		if found, now, err = c.read(ctx, ranges); !errors.Is(err, ErrChanged) {
			return found, now, err
		}
	}
	return nil, 0, fmt.Errorf("read %d times: %w", readAgain, err)
}

func (c *cells) read(ctx context.Context, ranges []Range) (found []Record, now int64, err error) {
	var keys []string
	runs := map[string]Range{} // of these jobs
	for _, r := range ranges {
		if job := jobOf(r.From); job != r.From && slices.Contains(ranges, one(job)) {
			runs[job] = r
		} else if r == one(r.From) {
			keys = append(keys, r.From)
		} else if some, err := c.keysIn(ctx, r); err != nil {
			return nil, 0, err
		} else {
			keys = append(keys, cut(some, r)...)
		}
	}
	s, err := c.see(ctx, keys)
	if err != nil {
		return nil, 0, err
	}
	now = s.now
	for _, cell := range s.cells {
		if len(cell.Data) == 0 {
			continue
		}
		if strings.HasPrefix(cell.Key, "job.") {
			d, err := cell.open()
			if err != nil { // its reader tells, and goes on with the others
				bad := map[string]int{"format": 0}
				if errors.Is(err, store.ErrStoreFormat) {
					bad["format"] = Format + 1
				}
				found = append(found, Record{cell.Key, marshal(bad)})
				continue
			}
			if now, err = c.after(ctx, cell, now); err != nil {
				return nil, 0, err
			}
			cell.Data = d.Job
			if r, asked := runs[cell.Key]; asked {
				some, err := c.runs(ctx, d, r)
				if err == nil && d.Outside {
					err = c.unchanged(ctx, cell)
				}
				if err != nil {
					return nil, 0, err
				}
				found = append(found, some...)
			}
		}
		found = append(found, cell.Record)
	}
	return found, now, nil
}

// runs returns those of a job that are in a range, from its cell and from their keys.
func (c *cells) runs(ctx context.Context, d *cellDoc, r Range) (found []Record, err error) {
	var keys []string
	for k := range d.Aside {
		if r.From <= k && k < r.To {
			keys = append(keys, k)
		}
	}
	if d.Outside && (r.Limit > 1 || len(keys) == 0) { // a slot's last attempt is the last to go there
		outside, err := c.keysIn(ctx, r)
		if err != nil {
			return nil, err
		}
		keys = append(keys, outside...)
	}
	keys = slices.DeleteFunc(unique(keys), func(k string) bool { return bytes.Equal(d.Aside[k], null) })
	var there []string
	for _, k := range cut(keys, r) {
		if data, ok := d.Aside[k]; ok {
			found = append(found, Record{k, data})
		} else {
			there = append(there, k)
		}
	}
	if len(there) == 0 {
		return found, nil
	}
	cells, err := c.Get(ctx, there)
	for _, cell := range cells {
		found = append(found, cell.Record)
	}
	return found, err
}

// keysIn returns the keys in a range, however many, in order.
func (c *cells) keysIn(ctx context.Context, r Range) ([]string, error) {
	prefix := r.From[:strings.LastIndexByte(r.From, '.')+1]
	for prefix != "" && under(prefix, 0).To < r.To { // the longest one that holds the range
		prefix = prefix[:strings.LastIndexByte(prefix[:len(prefix)-1], '.')+1]
	}
	keys, err := c.Keys(ctx, prefix)
	slices.Sort(keys)
	return slices.DeleteFunc(keys, func(k string) bool { return k < r.From || k >= r.To }), err
}

// cut returns as many keys as a range asks for.
func cut(keys []string, r Range) []string {
	switch n := len(keys); {
	case n <= r.Limit:
		return keys
	case r.Last:
		return keys[n-r.Limit:]
	}
	return keys[:r.Limit]
}

// Step writes records that no claim, heartbeat or finish changes meanwhile: the store's
// format, and what is removed or, by the conformance suite, tampered with.
func (c *cells) Step(ctx context.Context, _ []string, ranges []Range, decide Decide) error {
	found, now, err := c.Read(ctx, ranges)
	if err != nil {
		return err
	}
	write, err := decide(found, now)
	if err != nil {
		return err
	}
	err = each(len(write), writesAtOnce, func(i int) error {
		r, rev := write[i], AnyRev
		if strings.HasPrefix(r.Key, "job.") {
			return c.putJob(ctx, r)
		}
		if slices.Contains(ranges, one(r.Key)) && index(found)[r.Key] == nil {
			rev = 0 // of many who begin at once, maybe one of a newer version, the first writes
		}
		_, err := c.Set(ctx, r, rev)
		return err
	})
	if errors.Is(err, ErrChanged) {
		return c.Step(ctx, nil, ranges, decide)
	}
	return err
}

// putJob writes or removes a job's record. What its cell keeps for other keys goes there.
func (c *cells) putJob(ctx context.Context, r Record) error {
	was, err := c.cell(ctx, r.Key)
	if err != nil {
		return err
	}
	if d, err := was.open(); err == nil {
		if err := c.putAside(ctx, r.Key, d.Aside); err != nil {
			return err
		}
	}
	if len(r.Data) > 0 {
		r.Data = marshal(cellDoc{Format: cellFormat, Job: r.Data, Outside: true})
	}
	_, err = c.Set(ctx, r, AnyRev)
	return err
}
