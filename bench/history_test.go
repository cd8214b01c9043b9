package bench

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core/store"
)

// shortHistory is the HistorySize of jobs whose histories are full. As with the default of 100,
// every run then deletes a stored run, but filling the histories takes about a tenth of the writes.
const shortHistory = 10

// fillHistories stores minutely runs of the burst jobs, until each history has been trimmed.
func fillHistories(t *testing.T, s server, jobs int) {
	t.Helper()
	storeRuns(t, s.openPlugin(t), jobs, shortHistory+2)
}

// storeRuns stores a run of each burst job for each of the last minutes.
func storeRuns(t *testing.T, client store.Store, jobs, runs int) {
	t.Helper()
	const writers = 16 // few enough that no call times out on a server that syncs each write
	first := time.Now().Add(-time.Duration(runs) * time.Minute)

	for run := range runs {
		slot := first.Add(time.Duration(run) * time.Minute)
		errs := make([]error, writers)

		var all sync.WaitGroup
		for i := range writers {
			all.Go(func() {
				for job := i; job < jobs && errs[i] == nil; job += writers {
					errs[i] = storeRun(t.Context(), client, burstJob(job), slot)
				}
			})
		}
		all.Wait()
		check(t, cmp.Or(errs...))
	}
}

// storeRun claims a past slot and finishes its run.
func storeRun(ctx context.Context, s store.Store, job string, slot time.Time) error {
	claim := rig.PastClaim(job, slot, shortHistory)
	grant, err := s.Claim(ctx, claim)
	if err != nil {
		return err
	}
	if grant.Verdict != store.VerdictWon {
		return fmt.Errorf("claim of %s: verdict = %v, want %v", job, grant.Verdict, store.VerdictWon)
	}

	_, err = s.Finish(ctx, store.FinishRequest{Job: job, Slot: claim.Slot, ID: claim.ID, Token: grant.Token, Outcome: store.OutcomeSuccess})
	return err
}
