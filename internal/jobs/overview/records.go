package overview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// Records returns the namespace record and the records of the named jobs. The snapshot is empty if
// the store keeps no control records. With a [control.DamagedError] for the namespace record, the
// snapshot still holds the job records.
func Records(ctx context.Context, s store.Store, jobs ...string) (control.Snapshot, error) {
	records, err := operator.Read(ctx, s, jobs...)
	if err != nil && !errors.Is(err, store.ErrUnsupported) {
		return records, fmt.Errorf("control records: %w", err)
	}
	return records, nil
}

// List returns the named jobs with their control records, sorted by name. Without names it returns
// all jobs that were not forgotten. Jobs that never ran are included if an instance has registered
// them. The error matches [store.ErrUnsupported] if the store cannot list jobs. With a
// [control.DamagedError], List also returns the jobs, and their namespace record is empty.
func List(ctx context.Context, s store.Store, names []string) ([]Job, error) {
	jobs, err := listWithForgotten(ctx, s, names)
	if len(names) == 0 {
		jobs = dropForgotten(jobs)
	}
	return jobs, err
}

// ListAmongAll is like [List], but reads every job. [Job.Classify] then knows whether the namespace is
// idle, which shortens the wait before [Missed].
func ListAmongAll(ctx context.Context, s store.Store, names []string) ([]Job, error) {
	jobs, err := listWithForgotten(ctx, s, nil)
	idle := findIdlePeriod(s, jobs)
	for i := range jobs {
		jobs[i].idle = idle
	}
	if len(names) == 0 {
		return dropForgotten(jobs), err
	}

	sorted := slices.Sorted(slices.Values(names))
	return slices.DeleteFunc(jobs, func(j Job) bool {
		_, isNamed := slices.BinarySearch(sorted, j.Job)
		return !isNamed
	}), err
}

func dropForgotten(jobs []Job) []Job {
	return slices.DeleteFunc(jobs, func(j Job) bool { return j.Forgotten() })
}

// listWithForgotten is like [List], but includes the forgotten jobs.
func listWithForgotten(ctx context.Context, s store.Store, names []string) ([]Job, error) {
	states, now, err := operator.Jobs(ctx, s, names)
	if err != nil {
		return nil, err
	}
	records, err := recordsOf(ctx, s, names, states)
	if _, isDamaged := errors.AsType[*control.DamagedError](err); err != nil && !isDamaged {
		return nil, err
	}

	byName := make(map[string]store.JobState, len(states))
	for name, record := range records.Jobs {
		if record.Value.Definition != nil {
			byName[name] = store.JobState{Job: name}
		}
	}
	for _, state := range states {
		byName[state.Job] = state
	}

	jobs := make([]Job, 0, len(byName))
	for name, state := range byName {
		jobs = append(jobs, Job{JobState: state, Now: now, Record: records.Jobs[name].Value, Namespace: &records.Namespace.Value})
	}
	slices.SortFunc(jobs, func(a, b Job) int { return strings.Compare(a.Job, b.Job) })
	return jobs, err
}

// recordsOf reads the records of the named jobs, or all records. If the store cannot list records,
// it reads those of the jobs in states.
func recordsOf(ctx context.Context, s store.Store, names []string, states []store.JobState) (control.Snapshot, error) {
	if len(names) == 0 {
		records, err := operator.ReadAll(ctx, s)
		if err == nil {
			return records, nil
		}
		if !errors.Is(err, store.ErrUnsupported) {
			return records, fmt.Errorf("control records: %w", err)
		}

		for i := range states {
			names = append(names, states[i].Job)
		}
	}
	return Records(ctx, s, names...)
}

// DescribeDamage returns the warning for a view that lacks the namespace record.
func DescribeDamage(e *control.DamagedError) string {
	return e.Error() + ". Until then, the namespace's pauses, requests for manual runs and stop requests are not shown, " +
		"and slots that such a pause skipped may appear as missed"
}

// FromRecords returns a job of which only the control records are known.
func FromRecords(name string, records *control.Snapshot) *Job {
	return &Job{JobState: store.JobState{Job: name}, Now: records.Now, Record: records.Jobs[name].Value, Namespace: &records.Namespace.Value}
}

// FromInventory returns a job with its state and its control records.
func FromInventory(name string, inv *operator.Inventory) *Job {
	j := FromRecords(name, &inv.Records)
	j.JobState = inv.States[name]
	j.Now = inv.Now
	j.JobState.Job = name
	return j
}

// Forgotten reports whether lists omit the job.
func (j *Job) Forgotten() bool { return j.Record.Hidden(&j.JobState, j.Now) }

// Definition returns the job's registered definition. It returns nil if there is none, or if a run
// of another schedule was granted after the registration, as happens during a rolling deploy.
func (j *Job) Definition() *control.Definition {
	d := j.Record.Definition
	if d == nil {
		return nil
	}
	if _, inEffect := d.InEffectSince(d.Schedule, d.Fingerprint, &j.JobState); !inEffect {
		return nil
	}
	return d
}

// ScheduleText returns the schedule of the job's definition, or else that of its last run.
func (j *Job) ScheduleText() string {
	if d := j.Definition(); d != nil {
		return d.Schedule
	}
	return j.Schedule
}

// NamespacePause returns the namespace's active or most recent pause as it applies to a job, or to
// the namespace as a whole if job is empty. Its author has the suffix [store.ForAll]. n may be nil.
func NamespacePause(n *control.Namespace, job string) store.Pause {
	if n == nil {
		return store.Pause{}
	}

	p := n.Pause.For(job)
	if p.By != "" && !p.IsForAll() {
		p.By += store.ForAll
	}
	return p
}

// ActivePause returns the job's own pause or the namespace's, whichever is active and ends later.
// The result is meaningful only if the job is paused.
func (j *Job) ActivePause() store.Pause {
	all := NamespacePause(j.Namespace, j.Job)
	outlastsOwn := !j.Pause.Stands(j.Now) || all.Until > j.Pause.Until
	if all.Stands(j.Now) && outlastsOwn {
		return all
	}
	return j.Pause
}
