package overview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// CheckOptions are the options of [Check].
type CheckOptions struct {
	// Jobs holds exact names, and patterns as for [Match]. If it is empty, all jobs are checked.
	Jobs []string
	// Schedule returns the caller's own schedule of a job, or nil if the caller does not have the job.
	// Such a job is never inactive, and is checked even if only the caller can compute its slots.
	// The function may be nil.
	Schedule func(job string) core.Schedule
	// MaxPause is how long a job may be paused without an end time before it has the cause
	// [PausedTooLong]. Zero means no limit.
	MaxPause time.Duration
}

// Report is the result of [Check].
type Report struct {
	Now       int64     // the store's time, in Unix milliseconds; 0 if Jobs is 0
	Jobs      int       // how many jobs were selected
	Inactive  int       // how many of them count as removed
	Findings  []Finding // the jobs with a cause and the unchecked jobs, sorted by name
	Unmatched []string  // the elements of [CheckOptions.Jobs] that select no job
}

// Check reads jobs from the store and applies [Job.Classify] to them. It reads a history only where
// that can change the finding. A job is unchecked if [Job.ExtendHistory] fails or runs out of time. A
// damaged namespace record is an error, because paused jobs would otherwise appear as missed.
func Check(ctx context.Context, s store.Store, opts CheckOptions) (Report, error) {
	description, err := s.Describe(ctx)
	if err != nil {
		return Report{}, fmt.Errorf("describe: %w", err)
	}
	jobs, unmatched, err := selectJobs(ctx, s, opts.Jobs)
	if err != nil {
		return Report{}, err
	}

	evidence := make([]Evidence, len(jobs))
	schedules := ScheduleCache{}
	for i := range jobs {
		text := jobs[i].ScheduleText()
		e := Evidence{Schedule: schedules.Parse(text), HasLeases: description.Kind == store.KindLease}
		if opts.Schedule != nil {
			own := opts.Schedule(jobs[i].Job)
			e.IsLocal = own != nil
			if e.IsLocal && e.Schedule == nil && own.String() == text {
				e.Schedule = own
			}
		}
		evidence[i] = e
	}

	historyErrs := make([]error, len(jobs))
	if description.History {
		if err := readHistories(ctx, s, jobs, evidence); err != nil {
			return Report{}, err
		}
		historyErrs = extendHistories(ctx, s, jobs, evidence)
		if err := context.Cause(ctx); err != nil {
			return Report{}, err
		}
	}

	report := Report{Jobs: len(jobs), Unmatched: unmatched}
	for i := range jobs {
		report.Now = jobs[i].Now
		c := jobs[i].Classify(evidence[i])
		hasCause := c.Finding != nil && !c.Finding.Unchecked
		if err := historyErrs[i]; err != nil && !hasCause && c.State != StateInactive {
			detail := fmt.Sprintf("The result of the last run that ended could not be read (%v). "+
				"Check the store, or check fewer jobs at once.", err)
			c.Finding = &Finding{Job: jobs[i].Job, Detail: detail, Unchecked: true}
		}

		if c.Finding != nil {
			report.Findings = append(report.Findings, *c.Finding)
		} else if c.State == StateInactive {
			report.Inactive++
		} else if f := jobs[i].findLongPause(opts.MaxPause); f != nil {
			report.Findings = append(report.Findings, *f)
		}
	}
	return report, nil
}

// selectJobs returns the jobs that names and patterns select, and the arguments that select none. A name
// that has only ever been paused is not a job.
func selectJobs(ctx context.Context, s store.Store, args []string) (jobs []Job, unmatched []string, err error) {
	// Read only the named jobs, unless a pattern requires a listing of all jobs.
	if len(args) == 0 || slices.ContainsFunc(args, IsPattern) {
		jobs, err = ListAmongAll(ctx, s, nil)
	} else {
		jobs, err = List(ctx, s, args)
	}
	if err != nil {
		return nil, nil, err
	}

	jobs = slices.DeleteFunc(jobs, func(j Job) bool { return !j.Granted && j.Record.Definition == nil })
	if len(args) == 0 {
		return jobs, nil, nil
	}

	names := make([]string, len(jobs))
	isSelected := map[string]bool{}
	for i := range jobs {
		names[i] = jobs[i].Job
	}

	for _, arg := range args {
		matched := []string{arg}
		if _, isName := slices.BinarySearch(names, arg); !isName {
			matched = Match(arg, names)
		}
		if len(matched) == 0 {
			unmatched = append(unmatched, arg)
		}
		for _, name := range matched {
			isSelected[name] = true
		}
	}

	jobs = slices.DeleteFunc(jobs, func(j Job) bool { return !isSelected[j.Job] })
	return jobs, unmatched, nil
}
