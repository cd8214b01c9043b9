package telemetry

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	// seedHistoryLimit is the number of a job's most recent attempts that Seed searches for a success.
	seedHistoryLimit = 100

	// seedStatesLimit is the number of jobs whose states Seed reads in one call.
	seedStatesLimit = 1000

	// seedConcurrency is the number of histories that Seed reads concurrently. More could time out
	// on a distant store whose backend has two connections and does not join the reads.
	seedConcurrency = 8
)

// Seed reads the time of each job's last success from the store and initializes the job's counters
// to 0. Without it, an alert for a job that has not run could fail to fire, or fire wrongly, after
// a restart. Call Seed once the jobs are known, and pass them together, because it reads many jobs
// in one call. If the backend keeps no history, Seed only initializes the counters.
func (t *Telemetry) Seed(ctx context.Context, s store.Store, jobs ...string) error {
	d, err := s.Describe(ctx)
	if err != nil {
		return fmt.Errorf("telemetry: %w", err)
	}

	for _, job := range jobs {
		t.initCounters(job)
		for _, outcome := range []string{"success", "failed"} {
			t.series.add(ctx, &t.m.runs, job, keyOutcome.String(outcome), 0)
		}
	}
	if !d.History {
		return nil
	}

	for batch := range slices.Chunk(jobs, seedStatesLimit) {
		if err := t.seedFromHistories(ctx, s, t.seedFromStates(ctx, s, d.Kind, batch)); err != nil {
			return err
		}
	}
	return nil
}

// seedFromStates seeds the jobs whose last attempt succeeded, and returns the jobs whose history may
// have an earlier success. Those are all jobs if the store cannot report their states.
func (t *Telemetry) seedFromStates(ctx context.Context, s store.Store, kind store.Kind, jobs []string) (rest []string) {
	ans, err := store.AllJobs(ctx, s, jobs...)
	if err != nil {
		return jobs
	}

	states := make(map[string]store.JobState, len(ans.Jobs))
	for _, state := range ans.Jobs {
		states[state.Job] = state
	}

	for _, job := range jobs {
		state := states[job]
		neverRan := !state.Granted && kind == store.KindLease // a claim-only store may have forgotten the job
		if !neverRan && !t.seedFromAttempt(job, state.Last) {
			rest = append(rest, job)
		}
	}
	return rest
}

// seedFromHistories seeds the jobs from their histories, until a read fails.
func (t *Telemetry) seedFromHistories(ctx context.Context, s store.Store, jobs []string) error {
	for batch := range slices.Chunk(jobs, seedConcurrency) {
		errs := make([]error, len(batch))
		var reads sync.WaitGroup
		for i, job := range batch {
			reads.Go(func() { errs[i] = t.seedFromHistory(ctx, s, job) })
		}
		reads.Wait()

		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

func (t *Telemetry) seedFromHistory(ctx context.Context, s store.Store, job string) error {
	ans, err := s.History(ctx, store.HistoryRequest{Job: job, Limit: seedHistoryLimit})
	if err != nil {
		return fmt.Errorf("telemetry: history of %q: %w", job, err)
	}

	for _, a := range ans.Attempts {
		if t.seedFromAttempt(job, a) {
			break
		}
	}
	return nil
}

// seedFromAttempt records the end of a as the job's last success, and reports whether a is a success.
func (t *Telemetry) seedFromAttempt(job string, a store.Attempt) bool {
	isSuccess := a.Status == store.StatusSuccess && a.EndedAt != 0
	if isSuccess {
		t.series.advanceTime(&t.m.lastSuccess, job, store.Time(a.EndedAt))
	}
	return isSuccess
}
