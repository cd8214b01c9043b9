package sqlitestore

import (
	"cmp"
	"context"
	"errors"

	"github.com/anarchon-go/anarchon/core/store"
)

// Claim judges one claim in a transaction of its own.
func (b *Backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Heartbeat renews one lease in a transaction of its own.
func (b *Backend) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return single(b.HeartbeatBatch(ctx, []store.HeartbeatRequest{q}))
}

// Finish ends one attempt in a transaction of its own.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

// ClaimBatch judges claims in order in one transaction: one wait for the disk
// for all of them.
func (b *Backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return batch(ctx, b, qs, (*step).claim)
}

// HeartbeatBatch renews leases in order in one transaction.
func (b *Backend) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	stopWatching := b.renewals.watch(ctx, b.settings)
	defer stopWatching()
	return batch(ctx, b, qs, func(s *step, q *store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
		stopWatching() // the transaction has the lock
		return s.heartbeat(q)
	})
}

// FinishBatch ends attempts in order in one transaction.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return batch(ctx, b, qs, (*step).finish)
}

// Pause pauses a job, or ends its pause, in a transaction of its own.
func (b *Backend) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	return single(batch(ctx, b, []store.PauseRequest{q}, (*step).pause))
}

func single[A any](rs []store.Result[A]) (A, error) { return rs[0].Answer, rs[0].Err }

// batch judges the items one after the other in one transaction. If the transaction
// fails, all items without an error of their own share its fate; but if one of them could
// not be written, which is rare, each gets a transaction of its own, so that a bad one does
// not fail its neighbours.
func batch[Q, A any](ctx context.Context, b *Backend, qs []Q, judge func(*step, *Q) (A, error)) []store.Result[A] {
	results := make([]store.Result[A], len(qs))
	err := b.write.transact(ctx, func(p *step) error {
		for i := range qs {
			var err error
			results[i].Answer, err = judge(p, &qs[i])
			if errors.Is(err, errHalfWritten) {
				return err
			}
			if err != nil {
				results[i] = store.Result[A]{Err: errs.NotApplied("judge", err)}
			}
		}
		return nil
	})
	for i := range qs {
		switch {
		case errors.Is(err, errHalfWritten) && len(qs) > 1:
			results[i] = batch(ctx, b, qs[i:i+1], judge)[0]
		case err != nil:
			results[i] = store.Result[A]{Err: cmp.Or(results[i].Err, err)}
		}
	}
	return results
}
