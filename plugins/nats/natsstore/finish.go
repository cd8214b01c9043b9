package natsstore

import (
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/batchresult"
)

// Finish records the outcome of one run.
func (b *claimOnlyBackend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return batchresult.Single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

// FinishBatch records the outcomes of runs. It reads each run's record and publishes the update on
// the condition that the record is still the last message. Reads and publishes are pipelined.
func (b *claimOnlyBackend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()

	streams, err := b.currentStreams(ctx)
	if err != nil {
		return slices.Repeat([]store.Result[store.FinishAnswer]{{Err: err}}, len(qs))
	}

	results := make([]store.Result[store.FinishAnswer], len(qs))
	all := make([]int, len(qs))
	for i := range all {
		all[i] = i
	}

	pollUntilResolved(ctx, all, func(pending []int) []int {
		return b.tryFinishes(ctx, streams, qs, pending, results)
	})
	return results
}

// tryFinishes makes one attempt at the pending finishes and sets their results. It returns the
// finishes that conflicted with another write, which should be tried again. pending and conflicted
// hold indexes into qs and results.
func (b *claimOnlyBackend) tryFinishes(
	ctx context.Context,
	streams *streamPair,
	qs []store.FinishRequest,
	pending []int,
	results []store.Result[store.FinishAnswer],
) (conflicted []int) {
	lookups := make([]lookup, 0, len(pending))
	for _, item := range pending {
		subject := b.settings.layout.slotSubject(streams.era, qs[item].Job, qs[item].Slot)
		lookups = append(lookups, lookup{stream: streams.claims.Name, subject: subject})
	}

	// Decide each finish from the stored record of its run.
	var publishes []request
	var publishedItems []int // the index in qs of each publish
	for i, stored := range b.lastMessagesWithHistory(ctx, lookups) {
		item := pending[i]
		updated, recorded := decideFinish(stored.storedRecord, &qs[item])
		results[item].Answer.Recorded = recorded
		results[item].Err = stored.err
		if updated == nil {
			continue
		}

		// The claims stream drops records after the memory window, so the record of a longer run
		// comes from the history stream. Then stored.seq is 0, which expects an empty subject.
		publish := conditionalPublish(lookups[i].subject, stored.seq, streams.claims.Name, updated.encode())
		publishes = append(publishes, publish)
		publishedItems = append(publishedItems, item)
	}

	for i, ack := range b.publish(ctx, publishes) {
		item := publishedItems[i]
		err := ack.failure()
		if ack.conflicted() {
			// The caller sees this error only if no later attempt replaces it.
			conflicted = append(conflicted, item)
			err = notApplied("finish of slot %d of job %.60q: concurrent writes to the slot kept conflicting; retry later",
				qs[item].Slot, qs[item].Job)
		}
		results[item].Answer.Recorded = err == nil
		results[item].Err = err
	}
	return conflicted
}
