package checkcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// checkReads makes the reads that an instance makes before it runs a slot, catches one up or takes
// a run over. Like an instance, it accepts a store that does not support a read, and a namespace
// record that can never be read; recordError then describes the latter.
func checkReads(ctx context.Context, s store.Store, jobs []jobsfile.Job) (recordError string, err error) {
	job := "anarchon-doctor" // the store need not know the job
	if len(jobs) > 0 && store.CheckName("job", jobs[0].Name) == nil {
		job = jobs[0].Name
	}

	_, controlErr := operator.Read(ctx, s, job)
	_, damaged := errors.AsType[*control.DamagedError](controlErr)
	rejected := errors.Is(controlErr, store.ErrInvalid) && !errors.Is(controlErr, store.ErrUnsupported)
	if damaged || rejected {
		recordError = controlErr.Error()
		controlErr = nil
	}

	_, recallErr := s.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{job}})
	_, jobsErr := store.Jobs(ctx, s, store.JobsRequest{Jobs: []string{job}})
	_, historyErr := s.History(ctx, store.HistoryRequest{Job: job, Limit: 1})

	for _, read := range []struct {
		consequence string
		err         error
	}{
		{"no job would run, because the control records", controlErr},
		{"no run would be taken over, because the unfinished runs", recallErr},
		{"catch-up would not work properly, because the state of jobs", jobsErr},
		{"catch-up would not work properly, because the history", historyErr},
	} {
		if read.err != nil && !errors.Is(read.err, store.ErrUnsupported) {
			return recordError, fmt.Errorf("%s cannot be read: %w", read.consequence, read.err)
		}
	}
	return recordError, nil
}
