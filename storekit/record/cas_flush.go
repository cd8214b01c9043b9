package record

import (
	"bytes"
	"context"
	"errors"
	"time"
)

// maxParallelFlushes limits the records of all jobs that are flushed concurrently, because claims and
// heartbeats queue behind them in the store. The price is a rate of about eight runs per round trip:
// with thousands of jobs on a distant store, buffers fill and some claims wait for their flush.
const maxParallelFlushes = 32

// flushEarly tries to empty the buffer of next, the cell that a finish is about to write. A finish is
// the best time, because only one instance sends it and every sweep reads the cell that it leaves.
// Otherwise jobs that run together would fill their buffers together, and every instance would flush
// all of them in the claims of one slot.
//
// The flush may use a quarter of the time that ctx has left. If it fails, the records stay in the
// buffer, which overrides whatever was written. A lasting error is reported when the buffer is full.
func (c *casStore) flushEarly(ctx context.Context, job string, next *cellDoc) {
	if len(next.Aside) == 0 || next.needsFlush() { // encodeWithin flushes a full buffer
		return
	}

	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/4)
		defer cancel()
	}

	if err := c.flush(ctx, job, next.Aside); err == nil {
		next.markFlushed(runPrefix(job))
	}
}

// flush writes the records that a job's cell buffers to their own keys. Other writers may flush the
// same records concurrently.
func (c *casStore) flush(ctx context.Context, job string, aside recordMap) error {
	keys := aside.keys("")
	return runParallel(len(keys), maxParallelWrites, func(i int) error {
		select {
		case c.flushing <- struct{}{}:
			defer func() { <-c.flushing }()
		case <-ctx.Done():
			return ctx.Err()
		}

		return c.flushRecord(ctx, job, Record{Key: keys[i], Data: aside[keys[i]]})
	})
}

// flushRecord writes or deletes one buffered record.
func (c *casStore) flushRecord(ctx context.Context, job string, r Record) error {
	if bytes.Equal(r.Data, null) {
		r.Data = nil
	}

	rev := AnyRev
	if isClaim(r.Key) {
		id, err := c.getCell(ctx, r.Key)
		if err != nil {
			return err
		}
		if owner, _ := claimedFor(id.Record); spaceIn(job).job(owner) != job {
			return nil // The id's record is deleted or belongs to another job by now.
		}
		rev = id.Rev
	}

	if _, err := c.Set(ctx, r, rev); !errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}
