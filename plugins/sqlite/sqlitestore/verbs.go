package sqlitestore

import (
	"cmp"
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/joining"
	"github.com/anarchon-go/anarchon/plugins/internal/batchresult"
)

// Claim evaluates one claim in its own transaction.
func (b *sqliteBackend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return batchresult.Single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Heartbeat renews one lease in a transaction of its own.
func (b *sqliteBackend) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return batchresult.Single(b.HeartbeatBatch(ctx, []store.HeartbeatRequest{q}))
}

// Finish ends one attempt in a transaction of its own.
func (b *sqliteBackend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return batchresult.Single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

// ClaimBatch evaluates claims in order in one transaction, so that they share one disk sync.
func (b *sqliteBackend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return batch(ctx, b, qs, (*step).claim)
}

// HeartbeatBatch renews leases in order in one transaction.
func (b *sqliteBackend) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	stopWatching := b.renewals.watch(ctx, b.settings)
	defer stopWatching()
	return batch(ctx, b, qs, func(s *step, q *store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
		stopWatching() // the transaction has the lock
		return s.heartbeat(q)
	})
}

// FinishBatch ends attempts in order in one transaction.
func (b *sqliteBackend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return batch(ctx, b, qs, (*step).finish)
}

// Pause pauses a job, or ends its pause, in a transaction of its own.
func (b *sqliteBackend) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	return batchresult.Single(b.pauseBatch(ctx, []store.PauseRequest{q}))
}

// JoinedCalls is for package storekit, which passes concurrent calls to the backend in batches.
func (b *sqliteBackend) JoinedCalls() joining.Calls {
	return joining.Calls{Backend: b, Pause: b.pauseBatch}
}

// pauseBatch pauses or resumes jobs in order in one transaction.
func (b *sqliteBackend) pauseBatch(ctx context.Context, qs []store.PauseRequest) []store.Result[store.PauseAnswer] {
	return batch(ctx, b, qs, (*step).pause)
}

// batch applies the requests in order in one transaction. If the transaction fails, its error is
// returned for every request that has no error of its own. In the rare case that a request's write
// fails, each request is retried in its own transaction, so that one bad request does not fail the
// others.
func batch[Q, A any](ctx context.Context, b *sqliteBackend, qs []Q, apply func(*step, *Q) (A, error)) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	err := b.transact(ctx, func(s *step) error {
		for i := range qs {
			var err error
			results[i].Answer, err = apply(s, &qs[i])
			if errors.Is(err, errHalfWritten) {
				return err
			}
			if err != nil {
				b.markIfStale(err)
				results[i] = store.Result[A]{Err: errs.NotApplied("evaluate request", err)}
			}
		}
		return nil
	})

	for i := range qs {
		switch {
		case errors.Is(err, errHalfWritten) && len(qs) > 1:
			results[i] = batch(ctx, b, qs[i:i+1], apply)[0]
		case err != nil:
			results[i] = store.Result[A]{Err: cmp.Or(results[i].Err, err)}
		}
	}
	return results
}
