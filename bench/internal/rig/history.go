package rig

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// History describes the past runs of a job.
type History struct {
	Job    string
	Latest time.Time     // the slot of the newest run
	Gap    time.Duration // between slots
}

// FillHistories stores size successful runs for each history, through the protocol. A few writers
// work concurrently, each on batchSize jobs at a time.
func FillHistories(ctx context.Context, batches store.Batches, histories []History, size, batchSize int) error {
	const writers = 4
	chunks := slices.Collect(slices.Chunk(histories, batchSize))
	errs := make([]error, writers)

	var all sync.WaitGroup
	for writer := range writers {
		all.Go(func() {
			for i := writer; i < len(chunks); i += writers {
				for age := size - 1; age >= 0 && errs[writer] == nil; age-- {
					errs[writer] = storeBatch(ctx, batches, chunks[i], age, size)
				}
			}
		})
	}

	all.Wait()
	if err := cmp.Or(errs...); err != nil {
		return fmt.Errorf("filling the histories: %w", err)
	}
	return nil
}

// storeBatch claims the slot of each job that is age gaps before its latest one, and finishes the runs.
func storeBatch(ctx context.Context, batches store.Batches, histories []History, age, size int) error {
	claims := make([]store.ClaimRequest, len(histories))
	for i, h := range histories {
		claims[i] = PastClaim(h.Job, h.Latest.Add(-time.Duration(age)*h.Gap), size)
	}

	finishes := make([]store.FinishRequest, len(claims))
	for i, r := range batches.Claim(ctx, claims) {
		q := claims[i]
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			return fmt.Errorf("claim of %s = %+v, want a grant", q.Job, r)
		}
		finishes[i] = store.FinishRequest{Job: q.Job, Slot: q.Slot, ID: q.ID, Token: r.Answer.Token, Outcome: store.OutcomeSuccess}
	}

	for i, r := range batches.Finish(ctx, finishes) {
		if r.Err != nil || !r.Answer.Recorded {
			return fmt.Errorf("finish of %s = %+v, want it recorded", claims[i].Job, r)
		}
	}
	return nil
}

// PastClaim returns a claim for a slot that has passed.
func PastClaim(job string, slot time.Time, historySize int) store.ClaimRequest {
	return store.ClaimRequest{
		Job:         job,
		Slot:        slot.UnixMilli(),
		ID:          store.NewClaimID(),
		Instance:    "instance 0",
		Reason:      store.ReasonScheduled,
		Lease:       time.Minute,
		MaxEarly:    time.Second,
		MaxLate:     time.Since(slot).Truncate(24*time.Hour) + 48*time.Hour,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 3,
		HistorySize: historySize,
	}
}
