package record

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// The comment on casStore defines a job's cell.

// Claims and heartbeats queue behind a prune's requests in the store, so few are in flight.
const (
	maxParallelPrunes  = 32 // jobs that are pruned concurrently
	maxParallelDeletes = 32 // concurrent calls of deleteCell, for all jobs together
	pruneReadAttempts  = 32 // attempts of one job that are read together and then deleted
)

// pruneCells prunes jobs, and starts no further job after an error.
func (p *pruning) pruneCells(ctx context.Context, c *casStore, jobs []*pruneTarget) (err error) {
	p.now, err = c.Now(ctx)
	if err != nil {
		return notApplied(err)
	}
	if err := rules.CheckPruneTime(p.now, p.before); err != nil {
		return err
	}

	p.deleting = make(chan struct{}, maxParallelDeletes)
	return runUntilError(len(jobs), maxParallelPrunes, func(i int) error { return p.pruneCell(ctx, c, jobs[i]) })
}

// pruneCell deletes a job's cell, then its flushed attempts, and finally its control record.
func (p *pruning) pruneCell(ctx context.Context, c *casStore, target *pruneTarget) error {
	var prunable bool
	err := retryChanged(ctx, func() (err error) {
		prunable, err = p.tryDeleteCell(ctx, c, target)
		return err
	})
	if err != nil || !prunable {
		return err
	}

	if err := p.deleteAttempts(ctx, c, target); err != nil || target.controlKey == "" {
		return err
	}

	return retryChanged(ctx, func() error {
		control, err := c.getCell(ctx, target.controlKey)
		if err != nil {
			return notApplied(err)
		}
		if same, _ := p.isRequestedRecord(target, control.Data); !same {
			return nil
		}
		return p.deleteCell(ctx, c, control)
	})
}

// tryDeleteCell evaluates the job after its pending requests, and deletes the cell if it is
// unchanged. That also deletes the attempts that the cell buffers. A write that is based on the cell
// normally fails afterwards. On a NATS cluster, a racing write can survive the deletion. That is
// harmless, because the write holds all the state that decides claims.
//
// A decision to keep the job needs no confirmation, because it starts no run.
func (p *pruning) tryDeleteCell(ctx context.Context, c *casStore, target *pruneTarget) (prunable bool, _ error) {
	s, err := c.readSnapshot(ctx, target.keys())
	if err != nil {
		return false, notApplied(err)
	}

	head := s.cells[target.key]
	doc, err := head.decode()
	target.unreadable = err
	if err != nil {
		return false, nil
	}

	now, err := c.clockAfter(ctx, head, s.now)
	if err != nil {
		return false, notApplied(err)
	}
	state := loadJob(doc.records(target.key, nil), target.key, target.Job)
	if !p.evaluate(target, state, s.cells[target.controlKey].Data, now) {
		return false, nil
	}
	if len(head.Data) == 0 {
		return true, nil
	}

	// The claim ids go first, because only the cell names them. The job holds none of them, so
	// their deletion applies no part of the request, whatever its outcome: use %v.
	if err := c.flush(ctx, target.key, releasedIDs(head, doc)); err != nil {
		return false, fmt.Errorf("%w: deleting the claim ids of job %q: %v", store.ErrNotApplied, target.Job, err)
	}
	return true, p.deleteCell(ctx, c, head)
}

// releasedIDs returns deletions for the claim ids that a job without unfinished runs may have left.
// doc is the decoded form of head. The ids of pending claims are included, because a writer stores an
// id before it knows whether its claim was refused at the time of the write.
func releasedIDs(head Cell, doc *cellDoc) recordMap {
	ids := recordMap{}
	for key, data := range doc.Aside {
		if isClaim(key) && bytes.Equal(data, null) {
			ids[key] = null
		}
	}

	for _, q := range pendingClaims(head) {
		ids[spaceIn(head.Key).claim(q.ID)] = null
	}
	return ids
}

// pendingClaims returns the claims that are stored in head, or nil if it has none that can be decoded.
func pendingClaims(head Cell) []store.ClaimRequest {
	var stored cellDoc
	if err := unmarshal(head.Data, &stored); err != nil {
		return nil
	}
	if stored.Ask == nil || stored.Ask.Verb != claimOp.name {
		return nil
	}

	var claims []store.ClaimRequest
	if err := unmarshal(stored.Ask.Requests, &claims); err != nil {
		return nil
	}
	return claims
}

// deleteAttempts deletes the old attempts that are stored under their own keys. It lists them even
// if cellDoc.Outside was false, because a writer flushes before it writes the cell and can fail in
// between.
func (p *pruning) deleteAttempts(ctx context.Context, c *casStore, target *pruneTarget) error {
	all, err := c.Keys(ctx, runPrefix(target.key))
	if err != nil {
		return notApplied(err)
	}

	for keys := range slices.Chunk(all, pruneReadAttempts) {
		err := retryChanged(ctx, func() error { // a stalled flush may write an attempt again
			found, err := c.Get(ctx, keys)
			if err != nil {
				return notApplied(err)
			}
			found = slices.DeleteFunc(found, func(a Cell) bool { return !p.isOldAttempt(a.Data) })
			return runUntilError(len(found), maxParallelDeletes, func(i int) error { return p.deleteCell(ctx, c, found[i]) })
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteCell deletes a record if it has not changed since it was read as was.
func (p *pruning) deleteCell(ctx context.Context, c *casStore, was Cell) error {
	p.deleting <- struct{}{}
	defer func() { <-p.deleting }()

	if err := ctx.Err(); err != nil {
		return notApplied(err)
	}

	_, err := c.Set(ctx, Record{Key: was.Key}, was.Rev)
	if !errors.Is(err, ErrChanged) && !errors.Is(err, store.ErrNotApplied) {
		p.maybeDeleted.Store(true)
	}
	return err
}

// retryChanged calls try until its error is not ErrChanged, or ctx is done.
func retryChanged(ctx context.Context, try func() error) error {
	for delay := time.Millisecond; ; delay = wait.NextBackoff(delay, 20*time.Millisecond) {
		if err := try(); !errors.Is(err, ErrChanged) {
			return err
		}
		if err := wait.For(ctx, delay); err != nil {
			return notApplied(fmt.Errorf("every try conflicted with another writer: %w", err))
		}
	}
}

// runUntilError is like runParallel, but starts no call after an error, and returns only the first.
func runUntilError(n, limit int, do func(i int) error) error {
	var first atomic.Pointer[error]
	_ = runParallel(n, limit, func(i int) error {
		if first.Load() == nil {
			if err := do(i); err != nil {
				first.CompareAndSwap(nil, &err)
			}
		}
		return nil
	})

	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}
