package store

import (
	"context"
	"fmt"
	"strconv"
)

// Pruner is implemented by lease stores that can delete a job. Call it through [Prune].
type Pruner interface {
	Prune(ctx context.Context, req PruneRequest) (PruneAnswer, error)
}

// Prune deletes jobs. It returns [ErrUnsupported] if the store cannot. Most programs should call
// the scheduler's Prune instead, which selects only the jobs that are safe to delete.
func Prune(ctx context.Context, s Store, req PruneRequest) (PruneAnswer, error) {
	if p, ok := s.(Pruner); ok {
		return p.Prune(ctx, req)
	}
	return PruneAnswer{}, ErrUnsupported
}

// MaxPruneJobs is the maximum number of jobs in a [PruneRequest].
const MaxPruneJobs = 256

// PruneRequest deletes each of the jobs that no [KeepReason] applies to, with its history and its
// control record. The store then treats the job as one that never existed.
//
// The check and the deletion of a job's state are one atomic step. The attempts whose tokens are
// below Before, and finally the control record, may be deleted afterwards. The request is
// idempotent, and a repetition completes a deletion that was interrupted.
//
// The store no longer remembers the job's slots, so only lateness prevents a second grant. The
// caller must therefore choose Before so that every claim of an earlier slot is late.
type PruneRequest struct {
	// Before is a time in Unix milliseconds of the store's clock. The request is invalid if that
	// time is in the store's future.
	Before int64
	Jobs   []PruneJob // 1 to MaxPruneJobs, with distinct names and record keys
}

// PruneJob names a job to delete.
type PruneJob struct {
	Job string
	// Record is the job's control record as the caller read it, or zero to delete no record. The
	// store compares both the version and the value, because versions start again after a deletion.
	// The values of a request total at most MaxControlPut bytes.
	Record ControlRecord
}

// PruneAnswer reports the outcome for each job. The deletions are durable.
type PruneAnswer struct {
	Kept []KeepReason // in request order; 0 if the job was deleted or the store did not know it
	Now  int64        // the store's clock at some time during the call
}

// KeepReason is why a store did not delete a job. If several apply, the store reports the first.
type KeepReason int

// The reasons to keep a job.
const (
	KeepUnfinished    KeepReason = iota + 1 // the job has an unfinished run
	KeepPaused                              // the job's pause is active
	KeepRecent                              // the job's highest slot or token is not below Before
	KeepRecordChanged                       // the control record exists, and differs from [PruneJob.Record]
)

// String returns the reason as a short phrase, such as "unfinished run".
func (r KeepReason) String() string {
	switch r {
	case 0:
		return "pruned"
	case KeepUnfinished:
		return "unfinished run"
	case KeepPaused:
		return "paused"
	case KeepRecent:
		return "recent run"
	case KeepRecordChanged:
		return "record changed"
	}
	return fmt.Sprintf("KeepReason(%d)", int(r))
}

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *PruneRequest) Validate() error {
	if r.Before < 1 || r.Before > MaxSlot {
		return &InvalidError{Field: "before", Value: strconv.FormatInt(r.Before, 10), Rule: "a time after 1970, in Unix milliseconds"}
	}
	if err := checkInt("number of jobs", len(r.Jobs), 1, MaxPruneJobs); err != nil {
		return err
	}

	var records PutControlRequest // has the same limits
	seen := make(map[string]bool, len(r.Jobs))
	for _, j := range r.Jobs {
		if err := CheckName("job", j.Job); err != nil {
			return err
		}
		if seen[j.Job] {
			return &InvalidError{Field: "job", Value: fmt.Sprintf("%.60q", j.Job), Rule: "unique in the request"}
		}
		seen[j.Job] = true

		if j.Record != (ControlRecord{}) {
			records.Records = append(records.Records, j.Record)
		}
	}

	if len(records.Records) == 0 {
		return nil
	}
	return records.Validate()
}
