package overview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Jobs reads what a store knows of the jobs named, or of all, and its clock: this machine's
// where it has none. The error is [store.ErrUnsupported] if it can't tell.
func Jobs(ctx context.Context, s store.Store, names []string) (jobs []store.JobState, now int64, err error) {
	all, err := store.AllJobs(ctx, s, names...)
	if err != nil {
		return nil, 0, fmt.Errorf("jobs: %w", err)
	}
	return all.Jobs, cmp.Or(all.Now, time.Now().UnixMilli()), nil
}

// State is what a store knows of one job, and its clock: the zero state if it knows nothing,
// or can't tell.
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

// Unfinished reads the runs that have begun and not ended, of the jobs named or of all.
func Unfinished(ctx context.Context, s store.Store, jobs ...string) ([]store.UnfinishedRun, error) {
	ans, err := s.Unfinished(ctx, store.UnfinishedRequest{Jobs: jobs})
	if err != nil {
		return nil, fmt.Errorf("unfinished runs: %w", err)
	}
	return ans.Runs, nil
}

// History reads as many attempts of a job as asked for, newest first, page by page.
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
			return nil, fmt.Errorf("history of %q: the plugin says that page %q follows itself; report it to its author", job, ans.Next)
		}
		req.Page = ans.Next
	}
}
