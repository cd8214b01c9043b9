package natsstore

import (
	"context"

	"github.com/anarchon-go/anarchon/core/store"
)

// Finish ends one run.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	r := b.FinishBatch(ctx, []store.FinishRequest{q})[0]
	return r.Answer, r.Err
}

// FinishBatch ends runs, each by a publish that is stored only if the record it
// was decided on is still the last one. Reads and publishes are pipelined.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	results := make([]store.Result[store.FinishAnswer], len(qs))
	h, err := b.home(ctx)
	if err != nil {
		return allFailed(results, err)
	}
	all := make([]int, len(qs))
	for i := range all {
		all[i] = i
	}
	untilSettled(ctx, all, func(left []int) (again []int) {
		finds := make([]find, len(left))
		for n, i := range left {
			finds[n] = find{h.claims.Name, b.settings.layout.slot(h.era, qs[i].Job, qs[i].Slot)}
		}
		var requests []request
		var sent []int
		// A run that was longer than the window has its record in the history only; the subject
		// is free then, and the finish expects it to be so.
		for n, f := range b.lastOf(ctx, finds) {
			i := left[n]
			write, recorded := decideFinish(f.stored, &qs[i])
			if results[i].Answer.Recorded, results[i].Err = recorded, f.err; write != nil {
				requests = append(requests, conditional(finds[n].subject, f.seq, h.claims.Name, write.encode()))
				sent = append(sent, i)
			}
		}
		for n, p := range b.publish(ctx, requests) {
			i, err := sent[n], p.failure()
			if p.contested() {
				again = append(again, i)
				err = notApplied("finish of slot %d of job %.60q: other messages about it kept coming; ask again", qs[i].Slot, qs[i].Job)
			}
			results[i].Answer.Recorded, results[i].Err = err == nil, err
		}
		return again
	})
	return results
}
