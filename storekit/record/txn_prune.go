package record

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

const (
	maxPruneStepJobs     = 32  // jobs that one step prunes
	maxPruneStepAttempts = 512 // attempts that one step reads and deletes, over all of its jobs
)

// pruneInSteps prunes jobs in short transactions. They run in sequence, which leaves connections
// free for claims.
func (p *pruning) pruneInSteps(ctx context.Context, jobs []*pruneTarget) error {
	for batch := range slices.Chunk(jobs, maxPruneStepJobs) {
		left, err := p.pruneShortHistories(ctx, batch)
		if errors.Is(err, ErrHeld) { // Do not hold the locks of the other jobs while waiting for one.
			left = batch
		} else if err != nil {
			return err
		}

		for _, target := range left {
			if err := p.pruneAlone(ctx, target); err != nil {
				return err
			}
		}
	}
	return nil
}

// pruneShortHistories prunes, in one step, the jobs whose history fits in their share of the step.
// It returns the other prunable jobs, unchanged.
func (p *pruning) pruneShortHistories(ctx context.Context, jobs []*pruneTarget) (left []*pruneTarget, _ error) {
	limit := maxPruneStepAttempts / len(jobs)
	var lock []string
	var histories []Range
	for _, target := range jobs {
		lock = append(lock, target.keys()...)
		histories = append(histories, prefixRange(runPrefix(target.key), limit))
	}

	err := p.deleteInStep(ctx, batchLockTimeout, lock, histories, func(s *step) (drop []string) {
		left = nil
		for _, target := range jobs {
			if !p.evaluate(target, s.job(target.Job), s.read[target.controlKey], s.now) {
				continue
			}
			if traces, next := p.traces(s, target, limit); next == "" {
				drop = append(drop, target.key)
				drop = append(drop, traces...)
			} else {
				left = append(left, target)
			}
		}
		return drop
	})
	return left, err
}

// pruneAlone prunes one job. The first step decides, and deletes the job's record. Further steps
// follow only if the history is too long for one. If they are interrupted and the job returns before
// the prune is repeated, its history stays longer than HistorySize by the runs that were left.
func (p *pruning) pruneAlone(ctx context.Context, target *pruneTarget) error {
	page := prefixRange(runPrefix(target.key), maxPruneStepAttempts)
	for first := true; page.From != ""; first = false {
		var next string
		err := p.deleteInStep(ctx, noLockTimeout, target.keys(), []Range{page}, func(s *step) (drop []string) {
			next = ""
			if first && !p.evaluate(target, s.job(target.Job), s.read[target.controlKey], s.now) {
				return nil
			}

			drop, next = p.traces(s, target, page.Limit)
			if first {
				drop = append(drop, target.key)
			}
			return drop
		})
		if err != nil {
			return err
		}
		page.From = next
	}
	return nil
}

// traces returns the keys to delete after a job's record, given that s read up to limit of the
// job's attempts. If there may be more attempts, next is where they start. The control record goes
// with the last attempts, so that the caller finds an interrupted prune again.
//
// No claim id is left to delete, because the step that ends an attempt deletes its id.
func (p *pruning) traces(s *step, target *pruneTarget, limit int) (drop []string, next string) {
	attempts := s.jobs[target.key].keys(runPrefix(target.key))
	if len(attempts) >= limit {
		next = keyAfter(attempts[len(attempts)-1])
	}

	drop = slices.DeleteFunc(attempts, func(k string) bool { return !p.isOldAttempt(s.read[k]) })
	if same, _ := p.isRequestedRecord(target, s.read[target.controlKey]); same && next == "" {
		drop = append(drop, target.controlKey)
	}
	return drop, next
}

// deleteInStep runs one step that locks and reads the keys in lock, reads the ranges in more, and
// deletes the keys that choose returns.
func (p *pruning) deleteInStep(
	ctx context.Context, lockTimeout time.Duration, lock []string, more []Range, choose func(*step) []string,
) error {
	var invalid error
	deleting := false
	lock = unique(lock)
	reads := append(mapSlice(lock, keyRange), more...)

	err := p.runStep(ctx, lockTimeout, lock, reads, func(s *step) {
		p.now = s.now
		invalid = rules.CheckPruneTime(s.now, p.before)
		if invalid == nil {
			for _, key := range unique(choose(s)) {
				// A key without a record may be unlocked, and another step may be creating it.
				if s.read[key] != nil {
					s.direct = append(s.direct, Record{Key: key})
				}
			}
		}
		deleting = len(s.direct) > 0
	})

	if deleting && !errors.Is(err, store.ErrNotApplied) {
		p.maybeDeleted.Store(true)
	}
	return cmp.Or(err, invalid)
}
