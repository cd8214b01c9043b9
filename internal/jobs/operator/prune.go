package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// CommandRecordPrefix, followed by a job's name, is the key of the record that anarchon cron keeps
// for the job. Prune deletes that record too.
const CommandRecordPrefix = "cron/command/"

// maxSkippedJobs is the number of failing jobs that ends a prune, because so many probably have a
// common cause.
const maxSkippedJobs = 32

// PruneOptions selects the jobs that [Operator.Prune] deletes.
type PruneOptions struct {
	Jobs      Selection
	OlderThan time.Duration // the minimum time since a job was forgotten
	// AsOf is the store's time from which ages are measured, or 0 for the start of the call. With the
	// AsOf of a preview, jobs that have become old enough since the preview are kept.
	AsOf    int64
	Preview bool // delete nothing, and report what would happen
	// OnJob, if not nil, receives the outcome for each selected job. An error ends the call.
	OnJob func(job string, keep KeepReason) error
}

// PruneResult summarizes a call of [Operator.Prune], also after an error.
type PruneResult struct {
	Pruned int   // jobs that are known to be deleted, or that a preview would delete
	AsOf   int64 // see [PruneOptions.AsOf]; 0 if no job was selected
}

// Prune deletes the selected jobs that were forgotten long enough ago; see [evaluatePrune]. It works
// page by page and sends one request at a time. Repeating an interrupted call completes it. A job
// that the store fails to delete is skipped, and is named in the error after the others are deleted.
// The error matches [store.ErrUnsupported] if the store cannot delete jobs.
func (o Operator) Prune(ctx context.Context, opts PruneOptions) (PruneResult, error) {
	if opts.OlderThan < 0 {
		return PruneResult{}, &store.InvalidError{Field: "age", Value: opts.OlderThan.String(), Rule: "0 or more"}
	}

	p := pruner{store: o.Store, PruneOptions: opts, unknown: map[string]bool{}}
	err := scanJobs(ctx, o.Store, opts.Jobs, func(jobs []storedJob, now int64) error { return p.prunePage(ctx, jobs, now) })
	_, isListing := errors.AsType[unrecordedError](err)
	onlyListingFailed := isListing && ctx.Err() == nil
	if err == nil || onlyListingFailed {
		err = p.skippedError() // a job without a record is not forgotten, so the scan missed none to delete
	}

	switch {
	case err == nil || opts.Preview: // nothing is partly done
	case len(p.unknown) > 0:
		err = &incompleteError{done: fmt.Sprintf("jobs deleted: %d; jobs whose outcome is unknown: %d", p.pruned, len(p.unknown)), cause: err}
	case p.pruned > 0:
		err = &incompleteError{done: fmt.Sprintf("jobs deleted: %d", p.pruned), cause: err}
	}
	return PruneResult{Pruned: p.pruned, AsOf: p.AsOf}, err
}

// incompleteError is like [PartialError] for an operation that does not know its total.
type incompleteError struct {
	done  string
	cause error
}

func (e *incompleteError) Error() string {
	return fmt.Sprintf("incomplete (%s); repeat the request for the others: %v", e.done, e.cause)
}

func (e *incompleteError) Is(target error) bool { return target == store.ErrUnknown }

// pruner is the state of one call of [Operator.Prune].
type pruner struct {
	PruneOptions
	store   store.Store
	pruned  int
	unknown map[string]bool // the jobs that a failed request may have deleted
	skipped int             // the jobs whose own request failed
	skipErr error           // the error of the first skipped job
}

func (p *pruner) prunePage(ctx context.Context, jobs []storedJob, now int64) error {
	p.AsOf = min(cmp.Or(p.AsOf, now), now) // the store's clock may have been set back
	records, err := Read(ctx, p.store)
	if err != nil && !isDamaged(err) { // instances ignore the requests of a damaged record too
		return err
	}

	// A request has one value of Before, which depends on the job's settings, so group the jobs by it.
	byBefore := map[int64][]store.PruneJob{}
	for i := range jobs {
		j := &jobs[i]
		before, keep := evaluatePrune(j, &records.Namespace.Value, p.OlderThan, p.AsOf)
		if keep == "" && !p.Preview {
			byBefore[before] = append(byBefore[before], store.PruneJob{Job: j.name, Record: j.stored})
		} else if err := p.report(j.name, keep); err != nil {
			return err
		}
	}

	for _, before := range slices.Sorted(maps.Keys(byBefore)) {
		for _, req := range pruneRequests(before, byBefore[before]) {
			if err := p.deleteJobs(ctx, req); err != nil {
				return err
			}
		}
	}
	return nil
}

// report counts a job as pruned if keep is empty, and passes the outcome to OnJob.
func (p *pruner) report(job string, keep KeepReason) error {
	if keep == "" {
		p.pruned++
	}
	if p.OnJob == nil {
		return nil
	}
	return p.OnJob(job, keep)
}

// pruneRequests divides jobs into requests that are within the store's limits.
func pruneRequests(before int64, jobs []store.PruneJob) (requests []store.PruneRequest) {
	for len(jobs) > 0 {
		n := 1
		size := len(jobs[0].Record.Value)
		for ; n < min(len(jobs), store.MaxPruneJobs); n++ {
			size += len(jobs[n].Record.Value)
			if size > store.MaxControlPut {
				break
			}
		}

		requests = append(requests, store.PruneRequest{Before: before, Jobs: jobs[:n]})
		jobs = jobs[n:]
	}
	return requests
}

// deleteJobs sends req, in parts if it fails as a whole, and reports each job whose outcome is known.
func (p *pruner) deleteJobs(ctx context.Context, req store.PruneRequest) error {
	outcomes := make(map[string]store.KeepReason, len(req.Jobs))
	requests := splitter[store.PruneJob]{
		send: func(jobs []store.PruneJob) error {
			return p.sendRequest(ctx, store.PruneRequest{Before: req.Before, Jobs: jobs}, outcomes)
		},
		probe: func() error { // every job that was ever granted a run is too recent for this request
			_, err := store.Prune(ctx, p.store, store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{Job: probeJob}}})
			return err
		},
		skip: p.skipJob,
	}
	err := requests.sendAll(ctx, req.Jobs)

	var commandKeys []string
	for _, j := range req.Jobs {
		reason, known := outcomes[j.Job]
		if !known {
			continue
		}

		wasDeleted := reason == 0
		if wasDeleted {
			commandKeys = append(commandKeys, CommandRecordPrefix+j.Job)
		}
		err = cmp.Or(err, p.report(j.Job, keepReasonOf(reason)))
	}
	return cmp.Or(err, p.deleteCommandRecords(ctx, req.Before, commandKeys))
}

// sendRequest sends one request, and adds its results to outcomes or its jobs to p.unknown.
func (p *pruner) sendRequest(ctx context.Context, req store.PruneRequest, outcomes map[string]store.KeepReason) error {
	ans, err := store.Prune(ctx, p.store, req)
	if err == nil && len(ans.Kept) != len(req.Jobs) {
		err = fmt.Errorf("the plugin returned %d results for %d jobs; report this bug to the plugin's author", len(ans.Kept), len(req.Jobs))
	}

	for i, j := range req.Jobs {
		if err == nil {
			outcomes[j.Job] = ans.Kept[i]
			delete(p.unknown, j.Job)
		} else if store.IsUnknown(err) {
			p.unknown[j.Job] = true
		}
	}
	return err
}

// skipJob records that a job could not be deleted. It returns an error once there are too many.
func (p *pruner) skipJob(j store.PruneJob, err error) error {
	p.skipped++
	if p.skipErr == nil {
		p.skipErr = fmt.Errorf("job %q: %w", j.Job, err)
	}

	if p.skipped < maxSkippedJobs {
		return nil
	}
	return p.skippedError()
}

func (p *pruner) skippedError() error {
	if p.skipped > 1 {
		return fmt.Errorf("the requests for %d jobs failed, first for %w", p.skipped, p.skipErr)
	}
	return p.skipErr
}

// deleteCommandRecords deletes those of the records that exist, by pruning their jobs again. It must
// follow the deletion of the jobs, because only a job's own record shows that the job has not returned.
func (p *pruner) deleteCommandRecords(ctx context.Context, before int64, keys []string) error {
	if len(keys) == 0 {
		return nil
	}

	ans, err := store.GetControl(ctx, p.store, store.GetControlRequest{Keys: keys})
	if err != nil {
		return err
	}

	jobs := make([]store.PruneJob, len(ans.Records))
	for i, r := range ans.Records {
		jobs[i] = store.PruneJob{Job: r.Key[len(CommandRecordPrefix):], Record: r}
	}
	for _, req := range pruneRequests(before, jobs) {
		if _, err := store.Prune(ctx, p.store, req); err != nil {
			return err
		}
	}
	return nil
}
