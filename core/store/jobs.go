package store

import (
	"context"
	"fmt"
	"time"
)

// JobsRecaller is implemented by stores that can report the state of their jobs in one cheap,
// read-only call. Call it through [Jobs].
type JobsRecaller interface {
	Jobs(ctx context.Context, req JobsRequest) (JobsAnswer, error)
}

// Jobs returns the stored state of the requested jobs. It returns [ErrUnsupported] if s does not
// implement [JobsRecaller] or the backend does not support the call.
func Jobs(ctx context.Context, s Store, req JobsRequest) (JobsAnswer, error) {
	if r, ok := s.(JobsRecaller); ok {
		return r.Jobs(ctx, req)
	}
	return JobsAnswer{}, ErrUnsupported
}

// AllJobs returns the state of the named jobs. Without names, it reads every page and returns all
// jobs. Now in the result comes from the last page.
func AllJobs(ctx context.Context, s Store, names ...string) (JobsAnswer, error) {
	var all JobsAnswer
	req := JobsRequest{Jobs: names, Limit: 1000}
	for {
		ans, err := Jobs(ctx, s, req)
		if err != nil {
			return JobsAnswer{}, err
		}
		all.Jobs = append(all.Jobs, ans.Jobs...)
		all.Now = ans.Now

		switch {
		case ans.Next == "" || len(names) > 0:
			return all, nil
		case ans.Next == req.Page:
			return JobsAnswer{}, fmt.Errorf("the plugin returned page %q as its own next page; report this bug to the plugin's author", ans.Next)
		case ctx.Err() != nil:
			return JobsAnswer{}, ctx.Err()
		}
		req.Page = ans.Next
	}
}

// JobsRequest requests the state of the named jobs, which are returned in a single response. If
// Jobs is empty, it requests one page of all jobs in the namespace.
type JobsRequest struct {
	Jobs  []string
	Limit int    // maximum number of jobs per page, 1 to 10,000
	Page  string // empty for the first page; otherwise Next from the previous page

	// OpenSlot, if it is not 0 and Jobs names jobs, means that the caller wants to know only for which
	// of these jobs that slot is still open. A backend may ignore OpenSlot and return the state of the
	// jobs as usual; see [JobsAnswer.Filtered].
	OpenSlot int64
}

// JobsAnswer lists the jobs that the store knows, sorted by name and without duplicates. The store
// knows a job once the job has been granted a run or has been paused.
type JobsAnswer struct {
	Jobs []JobState
	Next string // cursor of the next page; empty on the last page and if the request named jobs
	Now  int64  // as in [ClaimAnswer]

	// Filtered reports that the backend applied [JobsRequest.OpenSlot]. Jobs is then empty.
	Filtered bool

	// Open is empty unless Filtered is set. It lists, in any order, the requested jobs whose newest
	// granted slot is not OpenSlot. That includes jobs that never ran or that the store does not know,
	// and jobs with a newer slot, which only a claim can evaluate. Listing too many jobs is harmless.
	// Omitting an open job loses its slot, because the caller does not claim it.
	Open []string
}

// JobState is the stored state of a job. Fields that a backend does not keep are zero.
type JobState struct {
	Job        string
	Granted    bool  // the job has been granted at least one slot; if false, only Job and Pause are set
	Newest     int64 // the newest granted slot
	Unfinished bool  // a run has started and not ended (see [Store.Unfinished]); always false for claim-only backends

	// Last is the last attempt of the newest slot, as [Store.History] returns it. It is zero if the
	// store no longer has the record.
	Last Attempt
	// End is when the lease of Last expires or expired, or Last.EndedAt if that is set and earlier.
	// It is 0 on a claim-only backend, and may be 0 once the run has ended.
	End int64

	// The settings with which Last was claimed. A manually triggered run reuses them.
	Schedule    string // as in [ClaimRequest]; empty if the claiming instance did not send it
	Lease       time.Duration
	Overlap     Overlap
	MaxAttempts int

	Fingerprint string // from the job's last claim
	HistorySize int    // from the job's last claim

	Pause Pause // the active pause, or else the most recent one
}
