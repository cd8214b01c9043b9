package natsstore

import (
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// Finish records the outcome of one run.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	r := b.FinishBatch(ctx, []store.FinishRequest{q})[0]
	return r.Answer, r.Err
}

// FinishBatch records the outcomes of runs. It reads each run's record and publishes the update on
// the condition that the record is still the last message. Reads and publishes are pipelined.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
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

	pollUntilResolved(ctx, all, func(left []int) (again []int) {
		finds := make([]lookup, len(left))
		for n, i := range left {
			finds[n] = lookup{stream: streams.claims.Name, subject: b.settings.layout.slotSubject(streams.era, qs[i].Job, qs[i].Slot)}
		}

		var requests []request
		var sent []int
		// If a run outlasted the memory window, only the history stream has its record. Then f.seq
		// is 0, so the publish expects an empty subject.
		for n, f := range b.lastMessagesWithHistory(ctx, finds) {
			i := left[n]
			write, recorded := decideFinish(f.storedRecord, &qs[i])
			results[i].Answer.Recorded = recorded
			results[i].Err = f.err
			if write != nil {
				requests = append(requests, conditionalPublish(finds[n].subject, f.seq, streams.claims.Name, write.encode()))
				sent = append(sent, i)
			}
		}

		for n, p := range b.publish(ctx, requests) {
			i := sent[n]
			err := p.failure()
			if p.conflicted() {
				again = append(again, i)
				err = notApplied("finish of slot %d of job %.60q: concurrent writes to the slot kept conflicting; retry later",
					qs[i].Slot, qs[i].Job)
			}
			results[i].Answer.Recorded = err == nil
			results[i].Err = err
		}
		return again
	})
	return results
}
