package record

import (
	"context"
	"errors"
	"io"
)

// Cell is a record and what the store says of its last write.
type Cell struct {
	Record
	// Rev is the write's: another one after each, also after the record was removed. It is 0
	// if there is no record. A store may tell of one that was removed, without Data.
	Rev  uint64
	Time int64 // when it was written, on the store's clock in Unix milliseconds
}

// Cells is asked of a store that knows no step over several records, but can write one if
// it is unchanged: NATS, etcd, Consul, DynamoDB. [Steps] makes a [Store] of it. Its methods are
// called from many goroutines at once. An error of Set needs no class: it leaves open if the
// record was written, unless it is a [store.ErrNotApplied] or [ErrChanged].
//
// A store that tells no time of a write keeps one with the record: the writer's clock, which
// then all hosts must have right.
type Cells interface {
	// Get returns those of the records that are there as they were written last, never from a
	// replica that is behind.
	Get(ctx context.Context, keys []string) (found []Cell, err error)

	// Now returns the store's clock in Unix milliseconds, as it is during the call.
	Now(ctx context.Context) (int64, error)

	// Set writes a record, or removes it if it has no data, provided that its revision is
	// still rev, and returns the new one. If it is another, the error is ErrChanged. With
	// AnyRev it does not matter. It never sends a request twice.
	Set(ctx context.Context, r Record, rev uint64) (uint64, error)

	// Keys returns all keys that begin with a prefix, in any order.
	Keys(ctx context.Context, prefix string) ([]string, error)
}

// Confirmer is for Cells whose writes have a time before they can be read, as those of a
// cluster may. Others are asked by Get.
type Confirmer interface {
	// Unchanged returns ErrChanged if the record has another revision, or will have one by a
	// write with a time up to now.
	Unchanged(ctx context.Context, key string, rev uint64) error
}

// SizeLimiter is implemented by [Cells] whose records have a maximum size. A job's record grows
// with its unfinished runs. When it fills half of the limit, claims that would add a run fail
// with [store.ErrNotApplied], so that there is room to renew, finish and pause.
type SizeLimiter interface {
	// MaxRecordSize returns the largest Data that Set currently accepts, in bytes, or 0 if
	// there is no limit. It is called before every write of a job and must not block.
	MaxRecordSize() int
}

// AnyRev has [Cells.Set] write whatever is there.
const AnyRev = ^uint64(0)

// ErrChanged says that a record has another revision than the one expected.
var ErrChanged = errors.New("the record was changed by another")

// Steps makes a store of cells. A claim that is granted takes three trips, one that is
// refused two.
func Steps(c Cells) Store {
	s := &cells{Cells: c}
	for i := range s.turns {
		s.turns[i] = make(chan struct{}, 1)
	}
	return s
}

// cells does steps by comparing and setting the record of one job. A step's time is that of
// its write, which nobody knows before. So what is written is the job as it was, and what is
// asked of it; whoever reads it answers that at the time of the write. See cellDoc.
type cells struct {
	Cells
	turns [256]chan struct{} // of jobs, by their key: who was in the way of another waits for one
}

func (c *cells) Close() error {
	if c, ok := c.Cells.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// unchanged returns ErrChanged if a record is not as it was read.
func (c *cells) unchanged(ctx context.Context, was Cell) error {
	if c, ok := c.Cells.(Confirmer); ok {
		return c.Unchanged(ctx, was.Key, was.Rev)
	}
	is, err := c.cell(ctx, was.Key)
	if err == nil && is.Rev != was.Rev {
		err = ErrChanged
	}
	return err
}

// cell reads one record, which may be none.
func (c *cells) cell(ctx context.Context, key string) (Cell, error) {
	found, err := c.Get(ctx, []string{key})
	if len(found) == 0 {
		return Cell{}, err
	}
	return found[0], err
}

// seen are records by their keys, and the clock when they were read.
type seen struct {
	cells map[string]Cell
	now   int64
}

// see reads records and the clock at once, in one trip.
func (c *cells) see(ctx context.Context, keys []string) (*seen, error) {
	s := &seen{cells: map[string]Cell{}}
	err := each(2, 2, func(i int) (err error) {
		if i == 0 {
			s.now, err = c.Now(ctx)
			return err
		}
		found, err := c.Get(ctx, keys)
		for _, cell := range found {
			s.cells[cell.Key] = cell
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}
