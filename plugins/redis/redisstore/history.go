package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/batchresult"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// maxHistoryRuns limits the runs that one script call reads, because thousands would block the
// server. A page may therefore be shorter than requested.
const maxHistoryRuns = 500

// History returns a page of a job's attempts. The page token is a cursor, not an offset, so adding
// or trimming runs does not shift the pages.
func (b *redisBackend) History(ctx context.Context, q store.HistoryRequest) (store.HistoryAnswer, error) {
	return batchresult.Single(b.historyBatch(ctx, []store.HistoryRequest{q}))
}

// historyBatch is [redisBackend.History] for several requests, in one pipeline.
func (b *redisBackend) historyBatch(ctx context.Context, qs []store.HistoryRequest) []store.Result[store.HistoryAnswer] {
	results := make([]store.Result[store.HistoryAnswer], len(qs))
	places := make([]rules.Place, len(qs))
	var sent []int // indexes into qs
	var calls []call
	for i, q := range qs {
		places[i], results[i].Err = rules.ParsePlace(q.Page)
		if results[i].Err == nil {
			sent = append(sent, i)
			calls = append(calls, b.historyCall(q, places[i]))
		}
	}
	if len(calls) == 0 {
		return results
	}

	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()
	for n, r := range b.pools.claims.send(ctx, calls, nil) {
		i := sent[n]
		results[i].Answer, results[i].Err = b.decodeHistory(qs[i], places[i], r)
	}
	return results
}

// historyCall returns the call that reads the page of q, which starts after the given place.
func (b *redisBackend) historyCall(q store.HistoryRequest, after rules.Place) call {
	from := "+inf"
	if q.Page != "" {
		from = strconv.FormatInt(after.Slot, 10)
	}

	// Read two extra runs: one to detect a next page, and one because the previous page may already
	// contain all attempts of the first run.
	return b.strategy.call(b.strategy.history, q.Job, from, min(q.Limit, maxHistoryRuns)+2)
}

// decodeHistory returns the page in the reply to [redisBackend.historyCall].
func (b *redisBackend) decodeHistory(q store.HistoryRequest, after rules.Place, r reply) (answer store.HistoryAnswer, err error) {
	var damage error
	answer.Now, err = decodeQuery(b.strategy.history, r, func(d *decoder) {
		slot := d.number()
		attempts, err := parseAttempts(slot, d.text())
		answer.Attempts = append(answer.Attempts, attempts...)
		damage = cmp.Or(damage, err)
	})
	if damage != nil {
		err = damagedRecordError(q.Job, damage)
	}
	if err != nil {
		return store.HistoryAnswer{}, err
	}

	answer.Attempts = slices.DeleteFunc(answer.Attempts, func(a store.Attempt) bool { return !after.Precedes(&a) })
	slices.SortFunc(answer.Attempts, func(a, b store.Attempt) int {
		return cmp.Or(cmp.Compare(b.Slot, a.Slot), cmp.Compare(b.Attempt, a.Attempt))
	})
	backend.CutHistory(&answer, min(q.Limit, maxHistoryRuns))
	return answer, nil
}

// damagedRecordError reports a record that cannot be decoded. It matches [store.ErrNotApplied]
// because reads change nothing.
func damagedRecordError(job string, err error) error {
	return errs.NotApplied("read job "+strconv.Quote(job),
		fmt.Errorf("%w; the record was changed manually or by another program: %s", err, restoreNamespace))
}
