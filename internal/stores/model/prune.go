package model

import (
	"cmp"
	"context"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

var _ store.Pruner = (*Store)(nil)

// Prune implements [store.Pruner]. The whole request is one atomic step.
func (s *Store) Prune(ctx context.Context, req store.PruneRequest) (a store.PruneAnswer, err error) {
	err = s.atomically(ctx, cmp.Or(s.requireLeaseStore(), req.Validate()), &a.Now, func(now int64) error {
		if err := rules.CheckPruneTime(now, req.Before); err != nil {
			return err
		}

		a.Kept = make([]store.KeepReason, len(req.Jobs))
		for i, j := range req.Jobs {
			a.Kept[i] = s.prune(now, req.Before, j)
		}
		return nil
	})
	return a, err
}

// prune deletes one job, or returns the reason to keep it. The caller must hold s.mu. The job's
// entries in s.ids have no effect without the job, and the index removes them itself.
func (s *Store) prune(now, before int64, j store.PruneJob) store.KeepReason {
	key := s.hooks.key(s.namespace, j.Job)
	recordKey := controlKey{namespace: s.namespace, key: j.Record.Key}

	if reason := s.job(key).(*Job).job.Keep(now, before); reason != 0 {
		return reason
	}
	if stored, exists := s.control[recordKey]; exists && stored != j.Record {
		return store.KeepRecordChanged
	}

	delete(s.jobs, key)
	delete(s.control, recordKey)
	return 0
}
