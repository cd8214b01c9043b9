package operator

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// Inventory holds what a store knows about jobs: their state and their control records.
type Inventory struct {
	States  map[string]store.JobState // of the jobs that were granted a run or paused
	Records control.Snapshot          // zero if the store keeps no control records
	Now     int64                     // the store's time
}

// ReadInventory reads the named jobs, or all jobs. The error matches [store.ErrUnsupported] if the
// store cannot report the state of jobs. If the store cannot list control records, the inventory of
// all jobs lacks the jobs that have only a definition. If the namespace record is damaged, it counts
// as empty, so that jobs can still be paused and stopped by name.
func ReadInventory(ctx context.Context, s store.Store, jobs ...string) (Inventory, error) {
	states, now, err := readStates(ctx, s, jobs)
	if err != nil {
		return Inventory{}, err
	}

	inv := Inventory{States: states, Now: now}
	err = inv.readRecords(ctx, s, jobs)
	return inv, err
}

// readRecords sets Records for the named jobs, or for all jobs. States must be set.
func (inv *Inventory) readRecords(ctx context.Context, s store.Store, jobs []string) (err error) {
	if len(jobs) > 0 {
		inv.Records, err = Read(ctx, s, jobs...)
	} else {
		inv.Records, err = ReadAll(ctx, s)
		if errors.Is(err, store.ErrUnsupported) {
			inv.Records, err = Read(ctx, s, slices.Collect(maps.Keys(inv.States))...)
		}
	}

	if isDamaged(err) {
		return nil
	}
	return ignoreUnsupported(err)
}

// RequireJob returns [ErrUnknownJob] unless the store knows the job; see [Inventory.Has].
func RequireJob(ctx context.Context, s store.Store, job string) error {
	inv, err := ReadInventory(ctx, s, job)
	if err == nil && !inv.Has(job) {
		return ErrUnknownJob
	}
	return err
}

// readStates returns the state of the named jobs, or of all jobs, and the store's time.
func readStates(ctx context.Context, s store.Store, jobs []string) (states map[string]store.JobState, now int64, err error) {
	states = map[string]store.JobState{}
	for _, batch := range nameBatches(jobs) {
		ans, err := store.AllJobs(ctx, s, batch...)
		if err != nil {
			return nil, 0, err
		}
		for _, state := range ans.Jobs {
			states[state.Job] = state
		}
		now = ans.Now
	}
	return states, now, nil
}

// Definition returns the definition of a job, or nil.
func (inv *Inventory) Definition(job string) *control.Definition {
	return inv.Records.Jobs[job].Value.Definition
}

// Has reports whether the job was ever registered, granted a run or paused, even if it has been
// forgotten since.
func (inv *Inventory) Has(job string) bool {
	_, ok := inv.States[job]
	return ok || inv.Definition(job) != nil
}

// Names returns the sorted names of the jobs that have not been forgotten.
func (inv *Inventory) Names() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(inv.States)), maps.Keys(inv.Records.Jobs))
	return slices.DeleteFunc(distinct(names), func(job string) bool {
		state := inv.States[job]
		record := inv.Records.Jobs[job].Value
		return !inv.Has(job) || record.Hidden(&state, inv.Now)
	})
}

// Pause returns the job's own pause if it is active, or else the namespace pause as it applies to
// the job. active is false if neither pause is active.
func (inv *Inventory) Pause(job string) (p store.Pause, active bool) {
	p = inv.States[job].Pause
	if !p.Stands(inv.Now) {
		p = inv.Records.Namespace.Value.Pause.For(job)
	}
	return p, p.Stands(inv.Now)
}

// distinct returns a sorted copy of names without duplicates.
func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
