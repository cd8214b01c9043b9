package postgresstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
)

// Claim judges one claim.
func (b *Backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	return single(b.ClaimBatch(ctx, []store.ClaimRequest{q}))
}

// Heartbeat renews one lease.
func (b *Backend) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	return single(b.HeartbeatBatch(ctx, []store.HeartbeatRequest{q}))
}

// Finish ends one attempt.
func (b *Backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	return single(b.FinishBatch(ctx, []store.FinishRequest{q}))
}

// ClaimBatch judges claims in order in one transaction: one round trip and one
// wait for the disk for all of them.
func (b *Backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return judge(ctx, qs, b.askClaims)
}

// HeartbeatBatch renews leases in order in one transaction.
func (b *Backend) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return judge(ctx, qs, b.askHeartbeats)
}

// FinishBatch ends attempts in order in one transaction.
func (b *Backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return judge(ctx, qs, b.askFinishes)
}

func single[A any](rs []store.Result[A]) (A, error) { return rs[0].Answer, rs[0].Err }

// asker sends requests in one transaction.
type asker[Q, A any] func(ctx context.Context, qs []Q) ([]store.Result[A], error)

// judge asks for all at once. If the data of one of them rolls the transaction
// back, it asks for each half, and so on, until that one is alone: nothing was
// applied, so nothing is asked twice. That is cheaper than a savepoint for each.
func judge[Q, A any](ctx context.Context, qs []Q, ask asker[Q, A]) []store.Result[A] {
	if len(qs) == 0 {
		return nil
	}
	results, err := ask(ctx, qs)
	if err == nil {
		return results
	}
	if half := len(qs) / 2; half > 0 && concernsItem(err) {
		return append(judge(ctx, qs[:half], ask), judge(ctx, qs[half:], ask)...)
	}
	return slices.Repeat([]store.Result[A]{{Err: err}}, len(qs))
}

// askAll makes a call whose rows end with the number of their item, from 1. scan reads a row.
func askAll[Q, A any](ctx context.Context, b *Backend, c *caller, qs []Q, call func(*schema) (string, []any),
	scan func(pgx.Rows, []Q) (item int, r store.Result[A], err error),
) ([]store.Result[A], error) {
	results, answered, n := make([]store.Result[A], len(qs)), make([]bool, len(qs)), 0
	err := b.query(ctx, c, call, func(rows pgx.Rows) error {
		item, r, err := scan(rows, qs)
		if err != nil {
			return err
		}
		if item < 1 || item > len(qs) || answered[item-1] {
			return fmt.Errorf("a row for item %d, of %d, that nobody asked for", item, len(qs))
		}
		results[item-1], answered[item-1] = r, true
		n++
		return nil
	})
	if err == nil && n < len(qs) {
		err = fmt.Errorf("%w: postgres: a function returned %d rows for %d items; it is none of this plugin's: restore the schema from a backup", store.ErrUnknown, n, len(qs))
	}
	return results, err
}

// fewest is how many items are judged together in less time than one by one.
const fewest = 3

// together reports whether so many items are worth a function that judges them together.
func (b *Backend) together(n int) bool { return n >= cmp.Or(b.fewest, fewest) }

// apart reports whether no two requests have the same key.
func apart[Q any, K comparable](qs []Q, key func(*Q) K) bool {
	seen := make(map[K]struct{}, len(qs))
	for i := range qs {
		seen[key(&qs[i])] = struct{}{}
	}
	return len(seen) == len(qs)
}
