package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// JobPause is the pause of a job after an operation has updated it.
type JobPause struct {
	Job   string
	Pause store.Pause // By is empty if the job is not paused
	// Replaced is the job's own pause that was active before PauseJobs or PauseMatches, or zero.
	Replaced store.Pause
	Kept     bool // PauseMatches has left Pause as it was
}

func compareJobs(a, b JobPause) int { return cmp.Compare(a.Job, b.Job) }

// Pause pauses one job; see [Operator.PauseJobs].
func (o Operator) Pause(ctx context.Context, job string, length time.Duration) ([]JobPause, error) {
	return o.PauseJobs(ctx, []string{job}, length)
}

// Resume resumes one job; see [Operator.ResumeJobs].
func (o Operator) Resume(ctx context.Context, job string) ([]JobPause, error) {
	return o.ResumeJobs(ctx, []string{job})
}

// PauseJobs pauses jobs for length, or until they are resumed if length is 0. It replaces an active
// pause of a job. The store need not know the jobs. The result lists the jobs that were updated,
// also if the error is a [PartialError].
func (o Operator) PauseJobs(ctx context.Context, jobs []string, length time.Duration) ([]JobPause, error) {
	return o.PauseMatches(ctx, jobs, jobs, length)
}

// PauseMatches is like [Operator.PauseJobs] for jobs that a pattern has selected. named lists those of
// the jobs that the operator also gave by their exact name, whose pauses are always replaced. Any other
// job keeps a pause by name that lasts longer, or that lasts as long and was set by another person.
// The result also lists the jobs that kept their pauses.
func (o Operator) PauseMatches(ctx context.Context, jobs, named []string, length time.Duration) ([]JobPause, error) {
	if err := errors.Join(checkNames(jobs), o.ValidatePause(length)); err != nil || len(jobs) == 0 {
		return nil, err
	}

	jobs = distinct(jobs)
	states, now, err := readStates(ctx, o.Store, jobs)
	if err != nil {
		return nil, err
	}

	req := o.requestByName(pauseUntil(now, length))
	named = distinct(named)
	var kept []JobPause
	jobs = slices.DeleteFunc(jobs, func(job string) bool {
		p := states[job].Pause
		_, isNamed := slices.BinarySearch(named, job)

		// A mark, which is the pause that PauseAll gave the job, is always replaced, because ResumeAll
		// may end it at any time.
		pausedByName := p.Stands(now) && !p.IsForAll()
		takesPrecedence := p.Until > req.Until || (p.Until == req.Until && p.By != req.By)
		keep := !isNamed && pausedByName && takesPrecedence
		if keep {
			kept = append(kept, JobPause{Job: job, Pause: p, Kept: true})
		}
		return keep
	})

	const byName = true
	if err := o.keepPauses(ctx, jobs, states, now, byName); err != nil {
		return nil, err
	}
	updated, err := o.setPauses(ctx, &window{}, jobs, req)
	for i, u := range updated {
		if p := states[u.Job].Pause; p.Stands(now) {
			updated[i].Replaced = p
		}
	}

	err = (&PartialError{Done: len(updated), Total: len(jobs), Err: err}).orNil()
	all := append(updated, kept...)
	return slices.SortedFunc(slices.Values(all), compareJobs), err
}

// requestByName returns the request that sets a pause by name, or that ends a pause if until is 0.
func (o Operator) requestByName(until int64) store.PauseRequest {
	why := control.EscapePauseText(o.Why)
	switch {
	case o.skipsSlot:
		why = skipReason
	case why == skipReason:
		why += "." // so that EndSkip leaves the pause alone
	}
	return store.PauseRequest{Until: until, By: control.EscapePauseText(o.Who), Why: why}
}

// ResumeJobs ends the pauses of jobs, and exempts the jobs from an active namespace pause. It is
// not an error if a job is not paused. The result is as for [Operator.PauseJobs].
func (o Operator) ResumeJobs(ctx context.Context, jobs []string) ([]JobPause, error) {
	if err := errors.Join(checkNames(jobs), o.Validate()); err != nil || len(jobs) == 0 {
		return nil, err
	}

	jobs = distinct(jobs)
	var namespacePause control.NamespacePause // zero unless the namespace is paused
	var started int64
	_, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		started = cmp.Or(started, now) // a repeated attempt must recognize its own write
		namespacePause = control.NamespacePause{}
		if !n.Pause.ForNonExempt().Stands(now) {
			n.RecordResume(jobs, started)
			return nil
		}
		err := n.Pause.ExemptJobs(jobs, now)
		namespacePause = n.Pause
		return err
	})
	namespacePaused := namespacePause.By != ""
	if errors.Is(err, store.ErrUnsupported) && !namespacePaused {
		namespacePaused = o.hasMark(ctx, jobs)
	}
	if err := resumeError(err, namespacePaused); err != nil {
		return nil, err
	}

	wereExempted := err == nil && namespacePaused
	updated, err := o.setPauses(ctx, &window{}, jobs, o.requestByName(0))
	for i, u := range updated {
		if wereExempted && u.Pause.Until <= namespacePause.From { // only the namespace pause applied to the job
			updated[i].Pause = namespacePause.For(u.Job)
		}
	}
	return updated, (&PartialError{Namespace: wereExempted, Done: len(updated), Total: len(jobs), Err: err}).orNil()
}

// RecordResume takes the place of [Operator.ResumeJobs] for jobs that the caller has found not paused. It
// ends no pause, but exempts the jobs from a lost namespace pause that an instance is about to restore.
func (o Operator) RecordResume(ctx context.Context, jobs []string) error {
	if len(jobs) == 0 {
		return nil
	}

	var started int64
	_, err := o.updateNamespace(ctx, func(n *control.Namespace, now int64) error {
		started = cmp.Or(started, now)
		if !n.Pause.ForNonExempt().Stands(now) {
			n.RecordResume(jobs, started)
		}
		return nil
	})

	const paused = false
	return resumeError(err, paused)
}

// hasMark reports whether one of the jobs is known to have an active mark, which shows a pause of the
// namespace to a user who cannot read the record.
func (o Operator) hasMark(ctx context.Context, jobs []string) bool {
	states, now, _ := readStates(ctx, o.Store, jobs)
	return slices.ContainsFunc(jobs, func(job string) bool {
		p := states[job].Pause
		return p.Stands(now) && p.IsForAll()
	})
}

// resumeError returns the error with which resuming must stop after an update of the namespace
// record returned err. paused is true if the update found an active namespace pause. The result is
// nil if instances ignore the record, because then only the pauses of the jobs need to end.
func resumeError(err error, paused bool) error {
	switch unsupported := errors.Is(err, store.ErrUnsupported); {
	case unsupported && paused: // the user lacks a privilege
		return fmt.Errorf("%w: all jobs are paused, and the namespace's control record cannot be written: %v", store.ErrNotApplied, err)
	case unsupported, isDamaged(err):
		return nil
	}
	return err
}

// ValidatePause is like [Operator.Validate], and also checks the length of a pause.
func (o Operator) ValidatePause(length time.Duration) error {
	if length < 0 {
		return fmt.Errorf("%w: a pause of %s; it must be positive, or 0 to pause until the job is resumed",
			store.ErrInvalid, store.FormatDuration(length))
	}
	return o.Validate()
}

// keepPauses copies to each job's record what a new pause would erase, because the store keeps only
// one pause per job. The slots of an ended pause would count as missed. If the new pause is by name,
// the time of an active mark would count as paused by name, which skips the slot of a one-off job.
func (o Operator) keepPauses(ctx context.Context, jobs []string, states map[string]store.JobState, now int64, byName bool) error {
	affected := slices.DeleteFunc(slices.Clone(jobs), func(job string) bool {
		p := states[job].Pause
		isEmpty := p.Until <= p.From
		replacesMark := byName && p.IsForAll()
		continues := p.Stands(now) && !replacesMark
		return isEmpty || continues
	})

	keep := func(job string, record *control.Job, _ int64) { record.KeepPause(states[job].Pause, now) }

	// One write takes only updateBatch records, so a few writes are sent concurrently.
	for batch := range slices.Chunk(affected, markBatch) {
		parts := slices.Collect(slices.Chunk(batch, updateBatch))
		errs := make([]error, len(parts))
		forEach(len(parts), func(i int) { _, errs[i] = o.updateJobs(ctx, parts[i], keep) })

		if err := preferUnknown(errs...); err != nil {
			return ignoreUnsupported(err)
		}
	}
	return nil
}

// setPauses applies req to each job and returns the jobs that were updated. It continues after an
// error, because repeating a pause is harmless but omitting a job is not. It returns the first
// error with an unknown outcome, or else the first error.
func (o Operator) setPauses(ctx context.Context, w *window, jobs []string, req store.PauseRequest) (updated []JobPause, err error) {
	answers := make([]store.PauseAnswer, len(jobs))
	errs := make([]error, len(jobs))
	w.forEach(len(jobs), func(i int) (mayGrow bool) {
		req := req
		req.Job = jobs[i]
		answers[i], errs[i] = store.SetPause(ctx, o.Store, req)
		return errs[i] == nil
	})

	for i, job := range jobs {
		switch {
		case errs[i] == nil:
			updated = append(updated, JobPause{Job: job, Pause: answers[i].Pause})
		case len(jobs) == 1:
			err = errs[i]
		default:
			err = preferUnknown(err, fmt.Errorf("job %q: %w", job, errs[i]))
		}
	}
	return updated, err
}

// preferUnknown returns the first error with an unknown outcome, or else the first that is not nil.
func preferUnknown(errs ...error) error {
	if i := slices.IndexFunc(errs, store.IsUnknown); i >= 0 {
		return errs[i]
	}
	return cmp.Or(errs...)
}

// pauseUntil returns the end of a pause that starts now.
func pauseUntil(now int64, length time.Duration) int64 {
	if length == 0 {
		return store.Forever
	}
	return min(now+max(length.Milliseconds(), 1), store.Forever)
}

func checkNames(jobs []string) error {
	for _, job := range jobs {
		if err := store.CheckName("job", job); err != nil {
			return err
		}
	}
	return nil
}
