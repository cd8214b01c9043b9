package rabbitmqstore

import (
	"context"
	"slices"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Claim judges one claim.
func (b *Backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Finish ends one run.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

func single[A any](rs []store.Result[A]) (A, error) { return rs[0].Answer, rs[0].Err }

// ClaimBatch judges claims in order. Those of one batch go into one message.
func (b *Backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return batch(ctx, b.link, qs, (*book).claimNow, claimEntry, func(a answer) store.ClaimAnswer { return a.claim })
}

// FinishBatch ends runs in order. Those of one batch go into one message.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return batch(ctx, b.link, qs, (*book).finishNow, finishEntry, func(a answer) store.FinishAnswer { return a.finish })
}

// mostPerCall keeps a message below the broker's limit, whatever is in it.
const mostPerCall = 500

// batch answers requests from what was read, if known can, and writes the rest to the log.
func batch[Q, A any](ctx context.Context, l *link, qs []Q, known func(*book, *Q) (A, bool), entryOf func(*Q) entry, pick func(answer) A) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	var entries []entry
	var places []int // of the entries among the requests
	l.withBook(func(b *book) {
		for i := range qs {
			var done bool
			if results[i].Answer, done = known(b, &qs[i]); !done {
				entries, places = append(entries, entryOf(&qs[i])), append(places, i)
			}
		}
	})
	for part := range slices.Chunk(places, mostPerCall) {
		answers, err := l.ask(ctx, entries[:len(part)])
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

// History lists what is remembered of a job's runs. It reads up to a mark of
// its own first, so that what others wrote before is there.
func (b *Backend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	from, err := rules.ParsePlace(q.Page)
	if err != nil {
		return store.HistoryAnswer{}, err
	}
	if _, err := b.link.ask(ctx, nil); err != nil {
		return store.HistoryAnswer{}, err
	}
	var a store.HistoryAnswer
	b.link.withBook(func(b *book) { a = b.list(q.Job, from, q.Limit) })
	return a, nil
}

// Jobs recalls what is remembered of jobs. As [Backend.History] it reads up to a mark of
// its own first.
func (b *Backend) Jobs(ctx context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	if _, err := b.link.ask(ctx, nil); err != nil {
		return store.JobsAnswer{}, err
	}
	var a store.JobsAnswer
	b.link.withBook(func(b *book) { a = b.states(&q) })
	return a, nil
}
