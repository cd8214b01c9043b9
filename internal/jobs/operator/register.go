package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// RegisterNamespace returns [control.Namespace.RegisteredAt], which it first sets if the record lacks it.
func RegisterNamespace(ctx context.Context, s store.Store) (registeredAt int64, err error) {
	_, err = Operator{Store: s}.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		n.RegisteredAt = cmp.Or(n.RegisteredAt, now)
		registeredAt = n.RegisteredAt
		return nil
	})
	return registeredAt, err
}

// AnnounceRedefinition sets [control.Namespace.RedefinedAt] to the store's time.
func AnnounceRedefinition(ctx context.Context, s store.Store) error {
	_, err := Operator{Store: s}.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		n.RedefinedAt = now
		return nil
	})
	return err
}

// Registration is the result of [RegisterJobs].
type Registration struct {
	// Again lists the jobs that must be registered again, because another writer changed their
	// records first or because the request was full.
	Again []string
	// Rescheduled lists the jobs whose last run had another schedule.
	Rescheduled []string
	// Redefined is true if a different definition may have been replaced, even after an error.
	Redefined bool
}

// RegisterJobs applies [control.Job.Register] to the records of at most [store.MaxControlRecords] distinct
// jobs, and writes the records that changed.
//
// define returns the definitions by job name, and omits the jobs that the instance no longer has.
// It is called after the records were read. If a job is removed and then forgotten, either define
// omits the job or the write fails on its version, so the job stays forgotten.
func RegisterJobs(ctx context.Context, s store.Store, jobs []string, define func() map[string]control.Definition) (Registration, error) {
	return writeDefinitions(ctx, s, jobs, define, (*control.Job).Register)
}

// RecordShutdown is like [RegisterJobs], but applies [control.Job.RecordShutdown].
func RecordShutdown(ctx context.Context, s store.Store, jobs []string, define func() map[string]control.Definition) (Registration, error) {
	return writeDefinitions(ctx, s, jobs, define, (*control.Job).RecordShutdown)
}

// writeDefinitions calls apply for each job's record, and writes in one request the records for which
// apply reports a change.
func writeDefinitions(ctx context.Context, s store.Store, jobs []string, define func() map[string]control.Definition,
	apply func(*control.Job, control.Definition, *store.JobState, int64) bool,
) (result Registration, err error) {
	stored, states, err := readForRegistration(ctx, s, jobs)
	if err != nil {
		return result, err
	}

	var (
		definitions = define()
		req         store.PutControlRequest
		changed     []string
		size        int
	)
	for _, job := range jobs {
		d, defined := definitions[job]
		if !defined {
			continue
		}
		if d.AwaitsFirstRun(states[job]) {
			result.Rescheduled = append(result.Rescheduled, job)
		}

		record := stored.Jobs[job]
		old := record.Value.Definition
		if !apply(&record.Value, d, states[job], stored.Now) {
			continue
		}

		write := record.Encode(control.JobKey(job))
		size += len(write.Value)
		if size > store.MaxControlPut {
			result.Again = append(result.Again, job)
			continue
		}

		result.Redefined = result.Redefined || (old != nil && old.Differs(*record.Value.Definition))
		req.Records = append(req.Records, write)
		changed = append(changed, job)
	}
	if len(changed) == 0 {
		return result, nil
	}

	ans, err := store.PutControl(ctx, s, req)
	if err != nil {
		return result, err
	}
	if len(ans.Written) != len(changed) {
		return result, fmt.Errorf("the store returned %d results for %d control records", len(ans.Written), len(changed))
	}

	for i, job := range changed {
		if !ans.Written[i] {
			result.Again = append(result.Again, job)
		}
	}
	return result, nil
}

// readForRegistration returns the records of the jobs, and the states of the jobs that have a
// record. It does not use [Read], so that a damaged namespace record does not prevent registration.
func readForRegistration(ctx context.Context, s store.Store, jobs []string) (stored control.Snapshot, states map[string]*store.JobState, err error) {
	records, err := store.GetControl(ctx, s, store.GetControlRequest{Keys: jobKeys(jobs)})
	if err == nil {
		err = stored.Add(records)
	}
	if err != nil || len(stored.Jobs) == 0 {
		return stored, nil, err
	}

	ans, err := store.Jobs(ctx, s, store.JobsRequest{Jobs: slices.Collect(maps.Keys(stored.Jobs))})
	if err != nil && !errors.Is(err, store.ErrUnsupported) {
		return stored, nil, err
	}

	stored.Now = max(stored.Now, ans.Now) // a new Since must not precede the grants in ans
	states = make(map[string]*store.JobState, len(ans.Jobs))
	for i := range ans.Jobs {
		states[ans.Jobs[i].Job] = &ans.Jobs[i]
	}
	return stored, states, nil
}
