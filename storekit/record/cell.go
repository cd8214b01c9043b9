package record

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/anarchon-go/anarchon/core/store"
)

// cellFormat is the format of what a cell has around the job's record. Whoever reads a cell
// does what it asks, and all must do that alike, or two instances see two winners. So
// another rule, and another field of a request that decides, need a new number; an instance
// that meets a newer one, or a field that it does not know, leaves the job alone.
const cellFormat = 1

const (
	asideMost  = 16       // records in a cell before they go to their own keys
	asideBytes = 16 << 10 // or so much of them: errors may be long, and a store's records limited
	writesKept = 16       // times of earlier writes
	firstKept  = 32       // keys of the oldest runs
)

// cellDoc is what lies under a job's key where steps are made of cells.
type cellDoc struct {
	Format int            `json:"cell"`
	Job    jsontext.Value `json:"job,omitzero"` // its record, before what is asked
	Ask    *question      `json:"ask,omitempty"`
	// Aside are records that belong to other keys, null for one that is to be removed. They
	// go there now and then, many at once.
	Aside   found    `json:"aside,omitempty"`
	Outside bool     `json:"outside,omitzero"` // some went
	First   []string `json:"first,omitempty"`  // of the keys of runs there, so that who drops the oldest need not list all
	Writes  []stamp  `json:"writes,omitempty"` // before this one: who wrote one may read it late
}

type stamp struct {
	Rev uint64 `json:"rev"`
	At  ms     `json:"at"`
}

// question are requests of one verb, which count from the time of the write.
type question struct {
	Verb     string         `json:"verb"`
	Requests jsontext.Value `json:"requests"`        // a list
	Read     found          `json:"read,omitempty"`  // what they are judged by, beside what is in the cell
	Oldest   int            `json:"oldest,omitzero"` // there are no more runs than so many, or Read has the first of them
}

// open reads a cell, and does what it asks.
func (c Cell) open() (*cellDoc, error) {
	d := &cellDoc{Format: cellFormat}
	if len(c.Data) == 0 {
		return d, nil
	}
	err := strictly(c.Data, d)
	if err != nil {
		var fields found // whatever their types, and wherever its format stands
		_ = unmarshal(c.Data, &fields)
		_ = unmarshal(fields["cell"], &d.Format)
	}
	if d.Format > cellFormat {
		err = fmt.Errorf("%w: it has format %d of cells, and this version knows up to %d; upgrade this instance", store.ErrStoreFormat, d.Format, cellFormat)
	} else if err == nil && d.Format < 1 {
		err = errors.New("it is no cell")
	}
	if err == nil && d.Ask != nil {
		err = d.answer(c.Key, c.Time)
	}
	if err != nil {
		return nil, damaged(c.Key, err)
	}
	return d, nil
}

// verbs answer what a cell asks, by their names.
var verbs = map[string]func(s *step, requests []byte) error{
	claims.name: claims.answer, heartbeats.name: heartbeats.answer, finishes.name: finishes.answer, pauses.name: pauses.answer,
}

// answer does what is asked, at a time.
func (d *cellDoc) answer(key string, at int64) error {
	s, answer := d.step(key, at), verbs[d.Ask.Verb]
	if answer == nil {
		return fmt.Errorf("%w: it asks for %.20q, which this version does not know; upgrade this instance", store.ErrStoreFormat, d.Ask.Verb)
	}
	if err := answer(s, d.Ask.Requests); err != nil {
		return err
	}
	if d.Aside == nil {
		d.Aside = found{}
	}
	for _, r := range s.write() {
		switch {
		case r.Key == key:
			d.Job = r.Data
		case len(r.Data) == 0:
			d.Aside[r.Key] = null
		case isClaim(r.Key):
			delete(d.Aside, r.Key) // its writer writes that at once, for the other jobs
		default:
			d.Aside[r.Key] = r.Data
		}
	}
	d.Ask = nil
	return nil
}

func (v verb[Q, A]) answer(s *step, requests []byte) error {
	var qs []Q
	if err := strictly(requests, &qs); err != nil {
		return fmt.Errorf("%w: requests %.100s: %w; upgrade this instance", store.ErrStoreFormat, requests, err)
	}
	v.all(s, qs, make([]store.Result[A], len(qs)))
	return nil
}

// step is the step that answers what is asked, on nothing but the cell.
func (d *cellDoc) step(key string, at int64) *step {
	s := newStep(spaceIn(key), at, []Range{under(runPrefix(key), d.Ask.Oldest)}, d.found(key, d.Ask.Read))
	s.final = true
	return s
}

// kept returns the keys of the records aside that begin with a prefix, and are not to be removed.
func (d *cellDoc) kept(prefix string) []string { return d.found("", nil).keys(prefix) }

// found are the records in the cell, with others that were read.
func (d *cellDoc) found(key string, others found) found {
	f := found{}
	maps.Copy(f, others)
	for k, data := range d.Aside {
		if !bytes.Equal(data, null) {
			f[k] = data
		} else if !isClaim(k) { // which may stand for another job by now
			delete(f, k)
		}
	}
	if len(d.Job) > 0 {
		f[key] = d.Job
	}
	return f
}

// first returns the keys of the oldest runs outside the cell, if it knows so many.
func (d *cellDoc) first(prefix string, n int) (keys []string, known bool) {
	for _, k := range d.First {
		if _, aside := d.Aside[prefix+k]; !aside && len(keys) < n {
			keys = append(keys, prefix+k)
		}
	}
	return keys, len(keys) == n
}

// full reports whether what is aside is to go to its own keys.
func (d *cellDoc) full() bool {
	size := 0
	for _, data := range d.Aside {
		size += len(data)
	}
	return len(d.Aside) >= asideMost || size >= asideBytes
}

// leave is called when what is aside went to its own keys.
func (d *cellDoc) leave(prefix string) {
	keys, _ := d.first(prefix, firstKept)
	if n := len(keys); n > 0 {
		last := keys[n-1] // it stays, so what follows is known to be later
		keys = append(keys, slices.DeleteFunc(d.kept(prefix), func(k string) bool { return k >= last })...)
	}
	d.learn(prefix, keys)
	d.Aside, d.Outside = nil, true
}

// learn keeps the first keys of some that are all there are up to the last.
func (d *cellDoc) learn(prefix string, keys []string) {
	slices.Sort(keys)
	d.First = nil
	for _, k := range keys[:min(firstKept, len(keys))] {
		d.First = append(d.First, strings.TrimPrefix(k, prefix))
	}
}

var null = []byte("null")
