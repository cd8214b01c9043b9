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
//
// Commits take most of the time, so each step prunes as many jobs as fit. For example, the first step
// for 32 jobs deletes those with up to 15 attempts, and finds that the others have 100 runs each. The
// following steps delete those five at a time.
func (p *pruning) pruneInSteps(ctx context.Context, jobs []*pruneTarget) error {
	for batch := range slices.Chunk(jobs, maxPruneStepJobs) {
		long, alone, err := p.pruneTogether(ctx, batch)
		if err != nil {
			return err
		}

		for _, group := range groupByHistory(long) {
			if len(group) == 1 {
				alone = append(alone, group...)
				continue
			}

			// A history is longer than its number of runs if a run has several attempts.
			longer, held, err := p.pruneTogether(ctx, group)
			if err != nil {
				return err
			}
			alone = slices.Concat(alone, longer, held)
		}

		for _, target := range alone {
			if err := p.pruneAlone(ctx, target); err != nil {
				return err
			}
		}
	}
	return nil
}

// groupByHistory sorts jobs by the length of their history, and divides them into groups in which
// each history fits in its share of a step. A job with a longer history is alone in its group.
func groupByHistory(jobs []*pruneTarget) (groups [][]*pruneTarget) {
	slices.SortStableFunc(jobs, func(a, b *pruneTarget) int { return cmp.Compare(b.minAttempts, a.minAttempts) })
	for len(jobs) > 0 {
		share := jobs[0].minAttempts + 1 // only a read that ends below its limit shows that nothing is left
		n := min(max(1, maxPruneStepAttempts/share), len(jobs))
		groups = append(groups, jobs[:n])
		jobs = jobs[n:]
	}
	return groups
}

// pruneTogether prunes, in one step, the jobs whose history fits in their share of the step. It returns
// the other prunable jobs as long, unchanged. If one of the jobs is locked, it returns them all as held,
// so that the caller does not hold the locks of the other jobs while it waits for that one.
func (p *pruning) pruneTogether(ctx context.Context, jobs []*pruneTarget) (long, held []*pruneTarget, _ error) {
	limit := maxPruneStepAttempts / len(jobs)
	var lock []string
	var histories []Range
	for _, target := range jobs {
		lock = append(lock, target.keys()...)
		histories = append(histories, prefixRange(runPrefix(target.key), limit))
	}

	err := p.deleteInStep(ctx, batchLockTimeout, lock, histories, func(s *step) (drop []string) {
		long = nil
		for _, target := range jobs {
			job := s.job(target.Job)
			if !p.evaluate(target, job, s.read[target.controlKey], s.now) {
				continue
			}
			if traces, next := p.traces(s, target, limit); next == "" {
				drop = append(drop, target.key)
				drop = append(drop, traces...)
			} else {
				target.minAttempts = max(min(job.Ended, maxPruneStepAttempts), limit)
				long = append(long, target)
			}
		}
		return drop
	})
	if errors.Is(err, ErrHeld) {
		return nil, slices.Clone(jobs), nil
	}
	return long, nil, err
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
