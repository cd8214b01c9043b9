package record

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// A sweep requests the unfinished runs of many jobs, most of which are idle. The records of claim ids
// are an index of those runs: in every release, the step that grants an attempt writes its id, and
// only the step that removes the attempt from the job's record deletes the id. A released or expired
// run therefore keeps its id. If another program deletes an id, sweeps omit its run.
//
// A takeover replaces one id by another, so a read that is not a snapshot could miss both. Only a
// [router] promises a snapshot, and with [Cells] the ids are mere hints. Sweeps of those other stores
// read every job.

const (
	minIndexedJobs = 20   // named jobs from which reading the claim ids is worth a round trip
	maxIndexedIDs  = 1000 // claim ids that a sweep reads
)

// Unfinished returns the unfinished runs of the named jobs, or of all jobs in the namespace if q
// names none.
func (b *backend) Unfinished(ctx context.Context, q store.UnfinishedRequest) (store.UnfinishedAnswer, error) {
	ctx = b.asPoll(ctx)
	_, readsSnapshots := b.store.(router)
	isSweep := len(q.Jobs) == 0 || len(q.Jobs) >= minIndexedJobs
	if readsSnapshots && isSweep {
		return b.sweepByClaimIDs(ctx, q.Jobs)
	}
	return b.readUnfinished(ctx, q.Jobs)
}

// sweepByClaimIDs is like readUnfinished, but skips the jobs that hold no claim id.
func (b *backend) sweepByClaimIDs(ctx context.Context, names []string) (store.UnfinishedAnswer, error) {
	limit := maxIndexedIDs
	if len(names) > 0 {
		limit = min(limit, len(names)) // The cost must follow these jobs, however busy the others are.
	}
	ids, now, err := b.read(ctx, prefixRange(b.space.prefix("claim"), limit))
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}
	if len(ids) >= limit { // There may be more ids.
		return b.readUnfinished(ctx, names)
	}

	holders, err := jobsHolding(ids, names)
	if err != nil { // A damaged id may belong to any job.
		return b.readUnfinished(ctx, names)
	}
	if len(holders) == 0 {
		return store.UnfinishedAnswer{Now: now}, nil
	}

	answer, err := b.readUnfinished(ctx, holders)
	if _, ok := errors.AsType[unreadableError](err); ok {
		// A damaged job must not fail the sweep just because the healthy jobs are idle.
		return b.readUnfinished(ctx, names)
	}
	return answer, err
}

// jobsHolding returns the jobs that the records of claim ids name. Unless among is empty, it returns
// only jobs in among.
func jobsHolding(ids recordMap, among []string) ([]string, error) {
	var jobs []string
	for key, data := range ids {
		job, err := claimedFor(Record{Key: key, Data: data})
		if err != nil {
			return nil, err
		}
		if len(among) == 0 || slices.Contains(among, job) {
			jobs = append(jobs, job)
		}
	}
	return jobs, nil
}

// readUnfinished reads the named jobs, or all jobs if names is empty, and returns their unfinished
// runs.
func (b *backend) readUnfinished(ctx context.Context, names []string) (store.UnfinishedAnswer, error) {
	var runs []store.UnfinishedRun
	listFirst := len(names) > readNamed
	now, err := b.visitJobs(ctx, names, listFirst, func(job *jobState, now int64) {
		for _, a := range job.Runs {
			run := job.Recall(a, now)
			run.Job = job.name
			runs = append(runs, run)
		}
	})
	if err != nil {
		return store.UnfinishedAnswer{}, err
	}

	slices.SortFunc(runs, func(x, y store.UnfinishedRun) int {
		return cmp.Or(strings.Compare(x.Job, y.Job), cmp.Compare(x.Slot, y.Slot))
	})
	return store.UnfinishedAnswer{Now: now, Runs: runs}, nil
}
