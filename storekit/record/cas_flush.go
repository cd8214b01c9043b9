package record

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/anarchon-go/anarchon/storekit/internal/batch"
)

// A job's cell buffers its ended attempts and pending deletions in cellDoc.Aside, because only one
// record can be written atomically. A flush applies them to their own keys; see casStore.
//
// Any write must flush a full buffer; see encodeWithin. That should be rare, because jobs that run
// together would fill their buffers together, and every instance would flush all of them in the claims
// of one slot. So each finish, which only one instance sends, causes an optional flush. No result waits
// in a queue for that flush, because the process may be about to exit:
//
//   - A call that finishes 3 jobs flushes them first, in flushEarly. That delays the results by two
//     round trips, and needs no further write of the cells.
//   - A call that finishes more than 16 jobs is a burst. It only records the results. A flushQueue then
//     calls flushCell for 32 jobs at a time, which costs each job one more read and write of its cell.
//
// While the store is slow, every call is treated as a burst; see cas_overload.go.

const (
	// maxParallelFlushes limits the jobs in flushCell, because claims and heartbeats queue behind their
	// writes in the store. isBurst keeps the jobs in flushEarly within the same number.
	maxParallelFlushes = 32

	// maxEarlyFlushTime limits flushEarly in a call with a distant deadline or none.
	maxEarlyFlushTime = 5 * time.Second
)

// isBurst reports whether a call finishes too many jobs for flushEarly. The plugin's host has only a few
// calls in flight, so a store that falls behind receives larger calls, not more of them.
func (c *casStore) isBurst(jobs int) bool { return jobs*batch.CallsPerVerb > c.flushes.limit }

// earlyFlushDeadline gives flushEarly half of the time that ctx has left. The rest is for the cells.
func earlyFlushDeadline(ctx context.Context) time.Time {
	timeout := maxEarlyFlushTime
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return time.Now().Add(timeout)
}

// flushEarly tries to empty the buffer of next, the cell that a finish is about to write.
//
// If the flush misses its deadline or fails, the records stay in the buffer, which overrides whatever was
// written. A full buffer is left to encodeWithin, which reports errors.
func (c *casStore) flushEarly(ctx context.Context, jobKey string, next *cellDoc, deadline time.Time) {
	if time.Until(deadline) <= 0 || len(next.Aside) == 0 || next.needsFlush() {
		return
	}

	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if err := c.flush(ctx, jobKey, next.Aside); err == nil {
		next.markFlushed(runPrefix(jobKey))
	}
}

// flushCell flushes a job's buffer, and writes the cell without the flushed records. Like a confirming
// write, it stores no requests, so it does not change the job. The error is ErrChanged if another
// writer was faster. If the job is pruned during the flush, the flushed attempts may outlast it.
func (c *casStore) flushCell(ctx context.Context, jobKey string) error {
	head, err := c.getCell(ctx, jobKey)
	if err != nil {
		return err
	}
	doc, err := head.decode()
	if err != nil {
		return err
	}
	next := doc.successor(head)
	prefix := runPrefix(jobKey)

	// The last attempt stays, as it does after flushEarly, so that Jobs needs to read only the cell.
	kept := recordMap{}
	if attempts := next.bufferedKeys(prefix); len(attempts) > 0 {
		last := attempts[len(attempts)-1]
		kept[last] = next.Aside[last]
		delete(next.Aside, last)
	}
	if len(next.Aside.keys(prefix)) == 0 {
		return nil // A claim id alone is not worth a write.
	}

	if err := c.flush(ctx, jobKey, next.Aside); err != nil {
		return err
	}
	next.markFlushed(prefix)
	next.Aside = kept

	data := marshal(next)
	if len(data) > c.sizeLimit() { // The replay has made the cell larger.
		return errNoRoom
	}
	_, err = c.Set(ctx, Record{Key: jobKey, Data: data}, head.Rev)
	return err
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
