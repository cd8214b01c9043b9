package postgresstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

func (b *Backend) askHeartbeats(ctx context.Context, qs []store.HeartbeatRequest) ([]store.Result[store.HeartbeatAnswer], error) {
	n := len(qs)
	jobs, slots, tokens, leases := make([][]byte, n), make([]int64, n), make([]int64, n), make([]int64, n)
	for i := range qs {
		q := &qs[i]
		jobs[i], slots[i], tokens[i], leases[i] = []byte(q.Job), q.Slot, int64(q.Token), rules.MS(q.Lease)
	}
	call := func(s *schema) (string, []any) {
		return s.sql.heartbeat, []any{b.namespace(), jobs, slots, tokens, leases}
	}
	return askAll(ctx, b, b.renewals, qs, call, func(rows pgx.Rows, _ []store.HeartbeatRequest) (item int, r store.Result[store.HeartbeatAnswer], err error) {
		err = rows.Scan(&r.Answer.Renewed, &r.Answer.Now, &item)
		return item, r, err
	})
}

func (b *Backend) askFinishes(ctx context.Context, qs []store.FinishRequest) ([]store.Result[store.FinishAnswer], error) {
	n := len(qs)
	jobs, slots, tokens := make([][]byte, n), make([]int64, n), make([]int64, n)
	statuses, released, texts := make([]string, n), make([]bool, n), make([][]byte, n)
	for i := range qs {
		q := &qs[i]
		jobs[i], slots[i], tokens[i] = []byte(q.Job), q.Slot, int64(q.Token)
		statuses[i], released[i] = q.Outcome.Status().String(), q.Outcome == store.OutcomeReleased
		texts[i] = []byte(store.CutError(q.Error))
	}
	together := b.together(n) && apart(qs, func(q *store.FinishRequest) string { return q.Job })
	call := func(s *schema) (string, []any) {
		args := []any{b.namespace(), jobs, slots, tokens, statuses, released, texts}
		if together {
			return s.sql.finishes, args
		}
		return s.sql.finish, args
	}
	return askAll(ctx, b, b.renewals, qs, call, func(rows pgx.Rows, _ []store.FinishRequest) (item int, r store.Result[store.FinishAnswer], err error) {
		err = rows.Scan(&r.Answer.Recorded, &r.Answer.Now, &item)
		return item, r, err
	})
}
