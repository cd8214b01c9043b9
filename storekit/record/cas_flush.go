package record

import (
	"bytes"
	"context"
	"errors"
	"time"
)

// A job's cell buffers its ended attempts and pending deletions in cellDoc.Aside, because only one
// record can be written atomically. A flush applies them to their own keys; see casStore.

const (
	// maxParallelFlushes limits the jobs that flushEarly flushes concurrently, because claims and
	// heartbeats queue behind their writes in the store.
	maxParallelFlushes = 32

	// maxFlushWait limits the wait for other flushes in a call with a distant deadline or none.
	maxFlushWait = 5 * time.Second
)

// flushWindow is the time that all jobs of one call share for flushEarly. The zero value allows no flush.
type flushWindow struct {
	startBy time.Time
	endBy   time.Time // later than startBy, because an interrupted flush must be repeated in full
}

// newFlushWindow lets flushes start in the first half of the time that ctx has left. The rest is for
// the cells: a finish takes half as many writes as the claim before it.
func newFlushWindow(ctx context.Context) flushWindow {
	wait := maxFlushWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}

	startBy := time.Now().Add(wait)
	return flushWindow{startBy: startBy, endBy: startBy.Add(wait / 4)}
}

// flushEarly tries to empty the buffer of next, the cell that a finish is about to write. A finish is
// the best time, because only one instance sends it and every sweep reads the cell that it leaves.
// Otherwise jobs that run together would fill their buffers together, and every instance would flush
// all of them in the claims of one slot.
//
// If the flush misses its window or fails, the records stay in the buffer, which overrides whatever was
// written. A full buffer is left to encodeWithin, which waits for no other flush and reports errors.
func (c *casStore) flushEarly(ctx context.Context, jobKey string, next *cellDoc, window flushWindow) {
	wait := time.Until(window.startBy)
	if wait <= 0 || len(next.Aside) == 0 || next.needsFlush() {
		return
	}

	select {
	case c.flushing <- struct{}{}:
		defer func() { <-c.flushing }()
	case <-time.After(wait):
		return
	case <-ctx.Done():
		return
	}

	ctx, cancel := context.WithDeadline(ctx, window.endBy)
	defer cancel()
	if err := c.flush(ctx, jobKey, next.Aside); err == nil {
		next.markFlushed(runPrefix(jobKey))
	}
}

// flush writes the records that a job's cell buffers to their own keys. Other writers may flush the
// same records concurrently.
func (c *casStore) flush(ctx context.Context, jobKey string, aside recordMap) error {
	keys := aside.keys("")
	return runParallel(len(keys), maxParallelWrites, func(i int) error {
		return c.flushRecord(ctx, jobKey, Record{Key: keys[i], Data: aside[keys[i]]})
	})
}

// flushRecord writes or deletes one buffered record.
func (c *casStore) flushRecord(ctx context.Context, jobKey string, r Record) error {
	if bytes.Equal(r.Data, null) {
		r.Data = nil
	}

	rev := AnyRev
	if isClaim(r.Key) {
		id, err := c.getCell(ctx, r.Key)
		if err != nil {
			return err
		}
		if owner, _ := claimedFor(id.Record); spaceIn(jobKey).job(owner) != jobKey {
			return nil // The id's record is deleted or belongs to another job by now.
		}
		rev = id.Rev
	}

	if _, err := c.Set(ctx, r, rev); !errors.Is(err, ErrChanged) {
		return err
	}
	return nil
}
