package rabbitmqstore

import (
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/batchresult"
)

// Claim evaluates one claim.
func (b *rabbitBackend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return batchresult.Single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Finish ends one run.
func (b *rabbitBackend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return batchresult.Single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

// ClaimBatch evaluates claims in order. It writes up to 500 of them in one message.
func (b *rabbitBackend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	pick := func(a answer) store.ClaimAnswer { return a.claim }
	return runBatch(ctx, b.link, qs, (*logState).cachedClaim, claimEntry, pick)
}

// FinishBatch ends runs in order. It writes up to 500 finishes in one message.
func (b *rabbitBackend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	pick := func(a answer) store.FinishAnswer { return a.finish }
	return runBatch(ctx, b.link, qs, (*logState).cachedFinish, finishEntry, pick)
}

// maxEntriesPerRecord keeps a message below the broker's size limit even if all entries have the
// maximum size.
const maxEntriesPerRecord = 500

// runBatch answers the requests that known can answer from the current state, and writes the rest
// to the log.
func runBatch[Q, A any](
	ctx context.Context,
	l *link,
	qs []Q,
	known func(*logState, *Q) (A, bool),
	entryOf func(*Q) entry,
	pick func(answer) A,
) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	var entries []entry
	var indexes []int // index in qs of each entry
	l.withState(func(state *logState) {
		for i := range qs {
			var done bool
			results[i].Answer, done = known(state, &qs[i])
			if !done {
				entries = append(entries, entryOf(&qs[i]))
				indexes = append(indexes, i)
			}
		}
	})

	for part := range slices.Chunk(indexes, maxEntriesPerRecord) {
		answers, err := l.roundTrip(ctx, entries[:len(part)])
		for k, i := range part {
			if err != nil {
				results[i].Err = err
			} else {
				results[i].Answer = pick(answers[k])
			}
		}
		entries = entries[len(part):]
	}
	return results
}

// History returns a page of a job's runs. It first writes a mark (a record without entries) and
// reads it back, so that the result includes all earlier writes of other instances.
func (b *rabbitBackend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}

	if _, err := b.link.roundTrip(ctx, nil); err != nil {
		return store.HistoryAnswer{}, err
	}

	var a store.HistoryAnswer
	b.link.withState(func(state *logState) { a = state.list(q.Job, from, q.Limit) })
	return a, nil
}

// Jobs returns the state of jobs. Like [rabbitBackend.History], it first reads up to a new mark.
func (b *rabbitBackend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	if _, err := b.link.roundTrip(ctx, nil); err != nil {
		return store.JobsAnswer{}, err
	}

	var a store.JobsAnswer
	b.link.withState(func(state *logState) { a = state.states(&q) })
	return a, nil
}
