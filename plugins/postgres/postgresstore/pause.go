package postgresstore

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
)

// Pause pauses or resumes a job.
func (b *postgresBackend) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	var a store.PauseAnswer
	call := func(s *schema) (string, []any) {
		return s.sql.pause, []any{b.namespace(), []byte(q.Job), q.Until, []byte(q.By), []byte(q.Why)}
	}
	err := b.query(ctx, b.claims, call, func(rows pgx.Rows) error {
		return rows.Scan(append(pauseColumns(&a.Pause), &a.Now)...)
	})
	if err != nil {
		return store.PauseAnswer{}, err
	}
	return a, nil
}

// pauseBatch pauses or resumes jobs as if in order, usually in one transaction. If one of the jobs stays
// locked, the batch is split, so that the other jobs are neither kept locked nor failed.
func (b *postgresBackend) pauseBatch(ctx context.Context, qs []store.PauseRequest) []store.Result[store.PauseAnswer] {
	p := pauseSender{b: b, qs: qs}
	isPlain := func(q *store.PauseRequest) bool { return createsJob(q) == createsJob(&qs[0]) }
	return sendBatch(ctx, len(qs), selectPlain(b, qs, pausedJob, isPlain), p.sendPlain, p.sendSingly)
}

func pausedJob(q *store.PauseRequest) string { return q.Job }

// createsJob reports whether pause_v2 creates the row of an unknown job for q.
func createsJob(q *store.PauseRequest) bool { return q.Until > 0 }

// pauseSender sends a batch of pauses. Its methods take the indexes of the pauses to send.
type pauseSender struct {
	b  *postgresBackend
	qs []store.PauseRequest
}

func (p pauseSender) sendPlain(ctx context.Context, indexes []int) ([]store.Result[store.PauseAnswer], error) {
	jobs := byteaArray(indexes, func(i *int) string { return p.qs[*i].Job })
	authors := byteaArray(indexes, func(i *int) string { return p.qs[*i].By })
	reasons := byteaArray(indexes, func(i *int) string { return p.qs[*i].Why })
	ends := make([]int64, len(indexes))
	for pos, i := range indexes {
		ends[pos] = p.qs[i].Until
	}

	call := func(s *schema) (string, []any) {
		return s.sql.plainPauses, []any{p.b.namespace(), jobs, ends, authors, reasons, createsJob(&p.qs[indexes[0]])}
	}
	scan := func(rows pgx.Rows) (item int, r store.Result[store.PauseAnswer], err error) {
		err = rows.Scan(append(pauseColumns(&r.Answer.Pause), &r.Answer.Now, &item)...)
		return item, r, err
	}

	results, err := querySome(ctx, p.b, p.b.claims, len(indexes), call, scan)
	if sqlState(err) == lockNotAvailable && errors.Is(err, store.ErrNotApplied) {
		return p.sendAroundLock(ctx, indexes), nil
	}
	return results, err
}

// sendAroundLock sends each half of pauses of which one has met a lock. It leaves the last few to sendSingly,
// which waits for that lock without holding another.
func (p pauseSender) sendAroundLock(ctx context.Context, indexes []int) []store.Result[store.PauseAnswer] {
	half := len(indexes) / 2
	if half < minBulkItems {
		return slices.Repeat([]store.Result[store.PauseAnswer]{{Err: errUnhandled}}, len(indexes))
	}
	return append(sendOrBisect(ctx, indexes[:half], p.sendPlain), sendOrBisect(ctx, indexes[half:], p.sendPlain)...)
}

// sendSingly sends the pauses of different jobs concurrently, so that a locked job does not fail the others.
func (p pauseSender) sendSingly(ctx context.Context, indexes []int) ([]store.Result[store.PauseAnswer], error) {
	positionsByJob := map[string][]int{}
	for pos, i := range indexes {
		job := p.qs[i].Job
		positionsByJob[job] = append(positionsByJob[job], pos)
	}

	results := make([]store.Result[store.PauseAnswer], len(indexes))
	var calls sync.WaitGroup
	for _, positions := range positionsByJob {
		calls.Go(func() {
			for _, pos := range positions {
				results[pos].Answer, results[pos].Err = p.b.Pause(ctx, p.qs[indexes[pos]])
			}
		})
	}
	calls.Wait()
	return results, nil
}
