package record

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/anarchon-go/anarchon/core/store"
)

// Prune implements [store.Pruner]. A job whose record cannot be decoded is kept and fails the call,
// but only after the other jobs were pruned.
func (b *backend) Prune(ctx context.Context, q store.PruneRequest) (store.PruneAnswer, error) {
	if err := q.Validate(); err != nil {
		return store.PruneAnswer{}, err
	}

	p := &pruning{backend: b, before: q.Before}
	jobs := mapSlice(q.Jobs, b.newPruneTarget)
	var err error
	if c, ok := b.store.(*casStore); ok {
		err = p.pruneCells(ctx, c, jobs)
	} else {
		err = p.pruneInSteps(ctx, jobs)
	}

	answer := store.PruneAnswer{Now: p.now}
	for _, j := range jobs {
		answer.Kept = append(answer.Kept, j.kept)
		err = cmp.Or(err, j.unreadable)
	}

	switch {
	case err == nil:
		return answer, nil
	case p.maybeDeleted.Load(): // Use %v: the error must not match ErrNotApplied.
		err = fmt.Errorf("%w: pruning is incomplete, and can be repeated: %v", store.ErrUnknown, err)
	}
	return store.PruneAnswer{}, err
}

// pruning is the state of one call of Prune.
type pruning struct {
	*backend
	before int64 // [store.PruneRequest.Before]
	now    int64 // the store's clock, as read during the call

	maybeDeleted atomic.Bool   // a deletion has or may have taken effect
	deleting     chan struct{} // on a compare-and-set store, holds a value for each deletion in flight
}

// pruneTarget is a job to prune, and the outcome so far.
type pruneTarget struct {
	store.PruneJob
	key        string // of the job's record
	controlKey string // of the control record; empty if the request names none

	kept       store.KeepReason
	unreadable error // the job is kept because its record or its control record cannot be decoded

	minAttempts int // a lower bound for the length of the history, once a step has found it too long
}

func (b *backend) newPruneTarget(j store.PruneJob) *pruneTarget {
	t := &pruneTarget{PruneJob: j, key: b.space.job(j.Job)}
	if j.Record.Key != "" {
		t.controlKey = b.space.control(j.Record.Key)
	}
	return t
}

// keys returns the keys of the records that decide whether the job is kept.
func (j *pruneTarget) keys() []string {
	if j.controlKey == "" {
		return []string{j.key}
	}
	return []string{j.controlKey, j.key}
}

// evaluate reports whether the job may be deleted at now, and otherwise stores the reason in j.
// control is the stored control record, or empty if there is none.
func (p *pruning) evaluate(j *pruneTarget, state *jobState, control []byte, now int64) (prunable bool) {
	j.kept = state.Keep(now, p.before)
	j.unreadable = state.err
	if j.kept == 0 && j.unreadable == nil && len(control) > 0 {
		var same bool
		same, j.unreadable = p.isRequestedRecord(j, control)
		if !same {
			j.kept = store.KeepRecordChanged
		}
	}
	return j.kept == 0 && j.unreadable == nil
}

// isRequestedRecord reports whether data is a control record with the version and the value that
// the request names. The version alone is not enough, because it starts again after a deletion.
func (p *pruning) isRequestedRecord(j *pruneTarget, data []byte) (bool, error) {
	d, err := p.loadControl(j.controlKey, data)
	if err != nil || len(data) == 0 {
		return false, err
	}
	return d.Version == j.Record.Version && d.Value == j.Record.Value, nil
}

// isOldAttempt reports whether data is an attempt of the job that was pruned. A job that has
// returned under the same name has higher tokens, because the clock is their lower bound.
func (p *pruning) isOldAttempt(data []byte) bool {
	return len(data) > 0 && int64(tokenIn(data)) < p.before
}
