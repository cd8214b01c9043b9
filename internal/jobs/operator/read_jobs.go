package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Jobs returns the stored state of the named jobs, or of all jobs, and the store's time. It uses
// the local time if the store has no clock. The error matches [store.ErrUnsupported] if the store
// cannot list jobs.
func Jobs(ctx context.Context, s store.Store, names []string) (jobs []store.JobState, now int64, err error) {
	for _, batch := range nameBatches(names) {
		ans, err := store.AllJobs(ctx, s, batch...)
		if err != nil {
			return nil, 0, fmt.Errorf("jobs: %w", err)
		}
		jobs = append(jobs, ans.Jobs...)
		now = ans.Now
	}
	return jobs, cmp.Or(now, time.Now().UnixMilli()), nil
}

// nameBatches splits job names into the lists of several requests. For no names it returns one empty
// list, which selects all jobs.
func nameBatches(names []string) [][]string {
	if len(names) == 0 {
		return [][]string{nil}
	}
	return slices.Collect(slices.Chunk(names, 1000))
}

// State returns the stored state of one job and the store's time. The state is zero if the job is
// unknown or the store cannot list jobs.
func State(ctx context.Context, s store.Store, job string) (store.JobState, int64, error) {
	states, now, err := Jobs(ctx, s, []string{job})
	if errors.Is(err, store.ErrUnsupported) {
		return store.JobState{}, time.Now().UnixMilli(), nil
	}
	if err != nil || len(states) == 0 {
		return store.JobState{}, now, err
	}
	return states[0], now, nil
}

// Unfinished returns the unfinished runs of the named jobs, or of all jobs.
func Unfinished(ctx context.Context, s store.Store, jobs ...string) ([]store.UnfinishedRun, error) {
	ans, err := s.Unfinished(ctx, store.UnfinishedRequest{Jobs: jobs})
	if err != nil {
		return nil, fmt.Errorf("unfinished runs: %w", err)
	}
	return ans.Runs, nil
}

// History returns up to limit attempts of a job, newest first, reading as many pages as needed.
func History(ctx context.Context, s store.Store, job string, limit int) ([]store.Attempt, error) {
	var all []store.Attempt
	req := store.HistoryRequest{Job: job}
	for {
		req.Limit = min(limit-len(all), store.MaxHistory)
		ans, err := s.History(ctx, req)
		if err != nil {
			return nil, fmt.Errorf("history of %q: %w", job, err)
		}

		all = append(all, ans.Attempts...)
		if ans.Next == "" || len(all) >= limit {
			return all, nil
		}
		if ans.Next == req.Page {
			return nil, fmt.Errorf("history of %q: the plugin returned page %q as its own next page; "+
				"report this bug to the plugin's author", job, ans.Next)
		}
		req.Page = ans.Next
	}
}
